// A server for the tests of the module app.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	release, fault := must(os.ReadFile("public/release")), string(must(os.ReadFile("fault")))
	if fault == "crash" {
		panic("planted crash")
	}
	posts := must(os.OpenFile(os.Getenv("HOME")+"/posts", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			must(fmt.Fprintln(posts, r.URL.RawQuery))
		}
		time.Sleep(50 * time.Millisecond)
		if fault == "500" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		must(w.Write(release))
	})
	stopped, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	server := http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT")}
	go func() { fmt.Println(server.ListenAndServe()) }()
	<-stopped.Done()
	must(0, server.Shutdown(context.Background()))
}
