#!/bin/bash
# Called by ../test.sh: adds oncelog to a new module as docs/guides/go.md says, and runs the Go tests of docs/guides/testing.md there.
set -euo pipefail
: "${scratch:?}" "${root:?}" # ../test.sh sets them
# With these flags, Go uses the packages that make build has compiled.
export CGO_ENABLED=0 GOFLAGS='-trimpath -gcflags=all=-dwarf=false' GOWORK=off
cp -R "$root/examples/testing" "$root/examples/gotest" "$scratch"
cd "$scratch/gotest"
go mod init example.com/billing
# A page that uses the published module gets this checkout.
snippet sh 'Add it to your module' go.md | grep -q -e -replace ||
  go mod edit -require github.com/oncelog/oncelog@v0.0.0 -replace "github.com/oncelog/oncelog=$root"
snippet sh 'Add it to your module' go.md | sed "s|\$HOME/oncelog|$root|" | sh -eux

export examples=$root/examples/gotest
plain=(go test -vet=off -run '^TestBillsEachOrder$')
lost=(go test -vet=off -run '^TestBillsEachOrderOnce$')
differs='receipts \[.*want \["paid order 1" "paid order 2"\]'
"${plain[@]}"
"${lost[@]}"
variant billing_test.go 's/ProduceSync\(ctx, receipt\)/ProduceSync(ctx, receipt, new(*receipt))/' # duplicates
fails "$differs" "${plain[@]}"
variant billing_test.go 's/receipt := /if order.Offset == 1 { continue }; &/' # loses
fails "$differs" "${plain[@]}"
variant billing_test.go 's/kgo.DisableAutoCommit\(\)/&, kgo.DisableIdempotentWrite()/'
"${plain[@]}"
fails "$differs" "${lost[@]}"
cp "$examples/billing_test.go" .
variant first_test.go 's/topic=receipts/topic=reciepts/'
fails 'never happened: no request matched' "${lost[@]}"

for copy in 'first_steps kafka.Address()' 'two_kills kafka.Addresses()...'; do
  mkdir "${copy% *}"
  copied "${copy% *}" go "client, err := kgo.NewClient(kgo.SeedBrokers(${copy#* }), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(\"orders\")); \
    if err == nil { defer client.Close(); err = client.ProduceSync(t.Context(), kgo.StringRecord(\"a\")).FirstErr() }; if err != nil { t.Fatal(err) }" |
    sed 's|^import ($|&"github.com/twmb/franz-go/pkg/kgo"|' >"${copy% *}/copied_test.go"
done
go test -vet=off ./first_steps ./two_kills

snippet go 'Keep your versions' go.md >main_test.go
echo 'func TestAddress(t *testing.T) { if bootstrap == "" { t.Fail() } }' >>main_test.go
PATH=$BINARIES/$(go env GOOS)-$(go env GOARCH):$PATH go test -vet=off main_test.go
