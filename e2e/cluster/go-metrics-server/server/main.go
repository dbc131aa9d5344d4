// metrics-server without its minimum resolution of 10 s, which would delay an HPA in a benchmark that compresses time.
package main

import (
	"log"

	"github.com/spf13/pflag"
	apiserver "k8s.io/apiserver/pkg/server"
	"sigs.k8s.io/metrics-server/cmd/metrics-server/app/options"
)

func main() {
	settings := options.NewOptions()
	for _, flags := range settings.Flags().FlagSets {
		pflag.CommandLine.AddFlagSet(flags)
	}
	pflag.Parse()
	config, err := settings.ServerConfig()
	if err != nil {
		log.Fatal(err)
	}
	server, err := config.Complete()
	if err != nil {
		log.Fatal(err)
	}
	if err := server.RunUntil(apiserver.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}
