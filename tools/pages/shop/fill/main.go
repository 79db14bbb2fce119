// Fill writes the records of a shop into an empty development broker, to try the page with:
//
//	oncelog dev --faults --schema-registry
//	go -C tools/pages run ./shop/fill -b localhost:9092 -console http://localhost:10092 -registry http://localhost:8081
package main

import (
	"context"
	"flag"
	"log"
	"time"

	"github.com/oncelog/oncelog/tools/pages/shop"
)

func main() {
	var s shop.Shop
	flag.StringVar(&s.Bootstrap, "b", "", "`address` of the broker")
	flag.StringVar(&s.Console, "console", "", "`URL` of its page")
	flag.StringVar(&s.Registry, "registry", "", "`URL` of its schema registry")
	flag.IntVar(&s.Records, "records", 200_000, "about how many records to write")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	err := s.Fill(ctx)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%s is stored twice in %s, and %s is a dead letter", shop.Doubled, shop.Orders, shop.Dead)
}
