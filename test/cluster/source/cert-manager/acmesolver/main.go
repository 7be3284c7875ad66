// acmesolver is the program of the pod that cert-manager starts for an HTTP-01 challenge.
package main

import (
	"flag"
	"log"

	"github.com/go-logr/logr"

	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
)

func main() {
	var server solver.HTTP01Solver
	flag.IntVar(&server.ListenPort, "listen-port", 0, "")
	flag.StringVar(&server.Domain, "domain", "", "")
	flag.StringVar(&server.Token, "token", "", "")
	flag.StringVar(&server.Key, "key", "", "")
	flag.Parse()
	log.Fatal(server.Listen(logr.Discard()))
}
