// One broker of franz-go's kfake on 127.0.0.1 that keeps its data on disk: kfake --port PORT --data DIRECTORY.
package main

import (
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	port := flag.Int("port", 0, "where to listen")
	data := flag.String("data", "", "the directory of its data")
	flag.Parse()
	cleansOften := kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "1000"})
	cluster, err := kfake.NewCluster(kfake.Ports(*port), kfake.DataDir(*data), kfake.SyncWrites(), cleansOften)
	if err != nil {
		log.Fatal(err)
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	<-stop
	cluster.Close()
}
