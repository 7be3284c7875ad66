// The pool of database/sql with go-sql-driver. See ../drivers.ts.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"
)

func transaction(db *sql.DB, n int) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for half := 1; half <= 2; half++ {
		if _, err := tx.Exec("INSERT INTO work (client, n, half) VALUES (?, ?, ?)", os.Getenv("CLIENT"), n, half); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func main() {
	address, _ := url.Parse(os.Getenv("DATABASE_URL"))
	db, _ := sql.Open("mysql", fmt.Sprintf("%s@tcp(%s)%s", address.User, address.Host, address.Path))
	workers, _ := strconv.Atoi(os.Getenv("WORKERS"))
	pause, _ := time.ParseDuration(os.Getenv("PAUSE") + "s")
	var group sync.WaitGroup
	for first := 0; first < workers; first++ {
		group.Add(1)
		go func(n int) {
			defer group.Done()
			for ; ; n += workers {
				if _, err := os.Stat(os.Getenv("STOP")); err == nil {
					return
				}
				due := time.After(pause)
				refusal := &mysql.MySQLError{}
				if err := transaction(db, n); err == nil {
					fmt.Println(n, "ok")
				} else {
					errors.As(err, &refusal)
					fmt.Println(n, "error", refusal.Number, err)
				}
				<-due
			}
		}(first)
	}
	group.Wait()
}
