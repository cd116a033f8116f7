package checks_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

func TestHeadersAreSentButNotToAnotherHost(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		fmt.Fprintf(w, "key=%s host=%s", r.Header.Get("X-Key"), r.Host)
	}))
	defer server.Close()
	w := port.NewWorld(openHost(t), nil)
	defer w.Close()
	elsewhere := strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	for to, want := range map[string]string{"": "key=k host=shop.invalid", "/next": "key=k host=shop.invalid", elsewhere: "key= host=localhost"} {
		a := scrolls.Attrs{"url": server.URL + "/?to=" + to, "contains": want, "headers": map[string]any{"host": "shop.invalid", "X-Key": "k"}}
		if err := checks.Run(t.Context(), w, checkOf("http", a)); err != nil {
			t.Error(err)
		}
	}
}

func TestAnInvalidHeaderIsRejectedWithoutShowingItsValue(t *testing.T) {
	problems := kind(t, "http").Check(scrolls.Attrs{"url": "http://host/", "headers": map[string]any{"Host:": "hunter2", "X-Key": "hunter2\n"}})
	if len(problems) != 2 || strings.Contains(fmt.Sprint(problems), "hunter2") {
		t.Errorf("got %+v", problems)
	}
}
