// What the clients in Go share: run.py puts this file beside each main.go. The steps are those of
// README.md.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	partitions = 6
	count      = 3000
	more       = 600
)

var base = time.Now().Add(-time.Hour).Truncate(time.Millisecond)

func must(err error, what string) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", what, err)
		os.Exit(1)
	}
}

func check(ok bool, format string, args ...any) {
	if !ok {
		fmt.Fprintf(os.Stderr, "differs: "+format+"\n", args...)
		os.Exit(1)
	}
}

// await asks again while brokers have yet to learn of a change.
func await(what string, condition func() bool) {
	deadline := time.Now().Add(20 * time.Second)
	for !condition() {
		check(time.Now().Before(deadline), "%s", what)
		time.Sleep(10 * time.Millisecond)
	}
}

func key(i int) string    { return "k" + strconv.Itoa(i) }
func value(i int) string  { return "v" + strconv.Itoa(i) }
func header(i int) string { return strconv.Itoa(i) }
func at(i int) time.Time  { return base.Add(time.Duration(i) * time.Second) }

// number compares a record that was read with the one written; headers are the values.
func number(k, v []byte, headers []string, when time.Time) int {
	i, err := strconv.Atoi(strings.TrimPrefix(string(k), "k"))
	must(err, "key")
	check(string(v) == value(i), "value %s of key %d", v, i)
	check(len(headers) == 1 && headers[0] == header(i), "headers of %d", i)
	check(when.Equal(at(i)), "time of %d", i)
	return i
}

type client interface {
	create()
	write(from, n int)
	readTwo()
	comeBack()
	byTime()
	remove()
}

func walk(c client) {
	c.create()
	c.write(0, count)
	c.readTwo()
	c.comeBack()
	c.byTime()
	c.remove()
	fmt.Println("deleted")
}

// way is one to get into a secured cluster; secured.py writes them.
type way struct {
	Name, Servers, Topic, Mechanism, User, Password, Token, Authority, Certificate, Keytab, Realm string

	Delegated bool
	PauseMs   int `json:"pause_ms"`
}

// ways are those to go; none: the cluster is open.
func ways() []way {
	path := os.Getenv("CRAFT_WAYS")
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	must(err, "ways")
	var all []way
	must(json.Unmarshal(text, &all), "ways")
	return all
}

// tryAll tries the ways at the same time, and prints how each has ended.
func tryAll(all []way, attempt func(way) error) {
	ends := make(chan string)
	for _, w := range all {
		go func() {
			if err := attempt(w); err != nil {
				ends <- fmt.Sprintf("%s: %v", w.Name, err)
			} else {
				ends <- "written and read: " + w.Name
			}
		}()
	}
	for range all {
		fmt.Println(<-ends)
	}
}

// write sends two records, with the pause between them.
func (w way) write(send func(value string) error) error {
	if err := send("first"); err != nil {
		return err
	}
	time.Sleep(time.Duration(w.PauseMs) * time.Millisecond)
	return send(w.Name)
}

// tls returns nil for a way without TLS.
func (w way) tls() *tls.Config {
	if w.Authority == "" {
		return nil
	}
	pem, err := os.ReadFile(w.Authority)
	must(err, "authority")
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	check(config.RootCAs.AppendCertsFromPEM(pem), "no authority in %s", w.Authority)
	if w.Certificate != "" {
		pair, err := tls.LoadX509KeyPair(w.Certificate, w.Certificate)
		must(err, "certificate")
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

// newName is of a topic that no earlier run used.
func newName(client string) string {
	return fmt.Sprintf("%s-%d", client, time.Now().UnixNano())
}

// A transactional producer; see tests/e2e/exactly_once.py.
type transactional interface {
	begin() error
	send(topic, value string) error
	offsets(group, topic string, offset int64) error
	end(commit bool) error
}

func drive(producer transactional) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var err error
		switch words := strings.Fields(lines.Text()); words[0] {
		case "begin":
			err = producer.begin()
		case "send":
			err = producer.send(words[1], words[2])
		case "offsets":
			offset, _ := strconv.ParseInt(words[3], 10, 64)
			err = producer.offsets(words[1], words[2], offset)
		default:
			err = producer.end(words[0] == "commit")
		}
		if err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
}
