// `probe-go LOADER NAME...` loads the .env of the current folder as an app would, and prints the variables.
package main

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/joho/godotenv"
	"github.com/spf13/viper"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	read := os.LookupEnv
	if os.Args[1] == "godotenv" {
		check(godotenv.Load())
	} else {
		viper.SetConfigFile(".env")
		if os.Args[1] == "viper-env" {
			viper.AutomaticEnv()
		}
		check(viper.ReadInConfig())
		read = func(name string) (string, bool) { return viper.GetString(name), viper.IsSet(name) }
	}
	values := map[string]interface{}{}
	for _, name := range os.Args[2:] {
		values[name] = nil
		if value, found := read(name); found {
			values[name] = value
		}
	}
	text, err := json.Marshal(values)
	check(err)
	fmt.Printf("\nPROBE:%s\n", text)
}
