// The applications of library_soak.py in Go: run.py puts this file beside each main.go.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

type soakProducer interface {
	begin() error
	send(topic, value string, waits bool) error
	end(commits bool) error
	close()
}

// A library has nil for what it does not support. A member or copier ends with its context.
type soakLibrary struct {
	producer func(servers []string, transactionalID string) (soakProducer, error)
	member   func(ctx context.Context, servers []string, group string, read func([]byte)) error
	copier   func(ctx context.Context, servers []string, id, target string) error
}

func say(words ...any) { os.Stdout.WriteString(fmt.Sprintln(words...)) }

// forEver starts an application again whenever it ends.
func forEver(app string, run func(life string) error) {
	for life := 0; ; life++ {
		if err := run(fmt.Sprint(app, ".", life)); err != nil {
			say("fatal", app, strings.ReplaceAll(err.Error(), "\n", " "))
		}
		time.Sleep(2 * time.Second)
	}
}

func transact(p soakProducer, topic, prefix string, commits bool) error {
	if err := p.begin(); err != nil {
		return err
	}
	if !commits {
		prefix = "aborted-" + prefix
	}
	err := p.send(topic, prefix+".0", true)
	time.Sleep(700 * time.Millisecond)
	if err == nil {
		err = p.send(topic, prefix+".1", false)
	}
	if err != nil || !commits || p.end(true) != nil {
		return p.end(false)
	}
	say("sent", prefix+".0", prefix+".1")
	return nil
}

func produce(l soakLibrary, servers []string, topic, id, life string) error {
	p, err := l.producer(servers, id)
	if err != nil {
		return err
	}
	defer p.close()
	for n := 0; err == nil; n++ {
		value := fmt.Sprint(life, ".", n)
		if id != "" {
			err = transact(p, topic, value, n%3 != 2)
		} else if err = p.send(topic, value, true); err == nil {
			say("sent", value)
		}
		time.Sleep(700 * time.Millisecond)
	}
	return err
}

// soak returns at once unless the arguments are: soak SERVERS NAME all|group.
func soak(l soakLibrary) {
	if len(os.Args) != 5 || os.Args[1] != "soak" {
		return
	}
	servers, name, all := strings.Split(os.Args[2], ","), os.Args[3], os.Args[4] == "all"
	during := func(app string, seconds time.Duration, run func(context.Context, string) error) {
		forEver(app, func(life string) error {
			ctx, cancel := context.WithTimeout(context.Background(), seconds*time.Second)
			defer cancel()
			return run(ctx, life)
		})
	}
	for app, seconds := range map[string]time.Duration{"member-a": 23, "member-b": 31} {
		go during(app, seconds, func(ctx context.Context, life string) error {
			context.AfterFunc(ctx, func() { say("closes") })
			return l.member(ctx, servers, name, func(value []byte) {
				say("read", life, fmt.Sprintf("%+q", value))
			})
		})
	}
	if all && l.producer != nil {
		for app, id := range map[string]string{"plain": "", "txn-a": name + "-a", "txn-b": name + "-b"} {
			go forEver(app, func(life string) error { return produce(l, servers, name, id, life) })
		}
		go during("copier", 41, func(ctx context.Context, _ string) error {
			return l.copier(ctx, servers, name+"-copier", name+"-copy")
		})
	}
	select {}
}
