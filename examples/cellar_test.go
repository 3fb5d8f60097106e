// Starts a Cellar server for the tests of a Go package. Copy this file into the package.
package orders

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"os/exec"
	"testing"
)

var zookeeper, httpURL string

func TestMain(m *testing.M) {
	command := exec.Command("npx", "--no", "--", "cellardb", "serve", "--json", "--port", "0", "--stop-with-input")
	command.Stderr = os.Stderr
	in, err := command.StdinPipe()
	if err != nil {
		log.Fatal(err)
	}
	out, err := command.StdoutPipe()
	if err != nil {
		log.Fatal(err)
	}
	if err := command.Start(); err != nil {
		log.Fatal("no server: ", err)
	}
	var ready struct{ Zookeeper, HTTP string }
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		log.Fatal(err)
	}
	zookeeper, httpURL = ready.Zookeeper, ready.HTTP // gohbase.NewClient(zookeeper)
	code := m.Run()
	in.Close()
	command.Wait()
	os.Exit(code)
}

func reset(t *testing.T) { // call it first in each test
	response, err := http.Post(httpURL+"/api/admin/reset", "application/json", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
}
