// Judges histories of one register each, given as JSON arrays on standard input; prints a verdict a line: Ok, Illegal or Unknown.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// What an operation has found out about the register, and what it left there. Nil: nothing of that kind.
type operation struct {
	Call, Return       int64
	Was, WasNot, Wrote *int64
}

var register = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		value, op := state.(int64), input.(operation)
		holds := (op.Was == nil || *op.Was == value) && (op.WasNot == nil || *op.WasNot != value)
		if op.Wrote != nil {
			value = *op.Wrote
		}
		return holds, value
	},
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var told []operation
		if err := input.Decode(&told); err != nil {
			log.Fatal(err)
		}
		history := make([]porcupine.Operation, len(told))
		for i, op := range told {
			history[i] = porcupine.Operation{Input: op, Call: op.Call, Return: op.Return}
		}
		fmt.Println(porcupine.CheckOperationsTimeout(register, history, time.Minute))
	}
}
