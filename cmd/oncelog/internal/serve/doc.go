// Package serve has the commands that run a server: serve, dev, console and proxy. The command health checks one.
//
//	serve.go               oncelog serve, and the flags that all brokers have
//	users.go               --add-scram
//	listeners.go           reads the settings of listeners
//	image.go               the defaults of the container image, and the topics that it creates
//	image_environment.go   settings from the variables of Kafka's images
//	image_format.go        the arguments of kafka-storage format
//	image_java_options.go  KAFKA_OPTS
//	image_key_stores.go    the key stores of Kafka's images
//	image_volumes.go       finds the volume for the data, and warns of unused ones
//	container.go           the network of a container
//	memory.go              its memory limit
//	orphans_linux.go       removes the processes that health checks leave in a container
//	dev.go                 oncelog dev
//	dev_cluster.go         plans a cluster of several brokers
//	dev_processes.go       runs each broker in a process of its own
//	dev_files.go           keeps dev from overwriting the user's files
//	dev_listener.go        gives the listener for clients the address of --port
//	dev_schemas.go         registers the schemas of --schema
//	dev_security.go        the flags for TLS and logins
//	session_unix.go        keeps Ctrl-C away from the broker of a Java test
//	local_brokers.go       opens, serves and closes the brokers of serve and dev
//	start_errors.go        explains why a broker or a listener did not start
//	banner.go              prints their addresses
//	troubles.go            logs clients of dev that time out or cannot recover
//	disk.go                decides whether their data is synced
//	fixtures.go            the data that they start from, also after a reset
//	registry.go            serves their schema registry
//	console.go             oncelog console
//	page_access.go         decides whether a page needs a token
//	proxy.go               oncelog proxy
//	proxy_access.go        guards the control port of a proxy that starts before its broker
//	health.go              oncelog health
package serve
