// Checks a history of registers with porcupine, and prints the verdict and the seconds that the check took.
// The arguments are a file and a limit such as 20s. The file has six 64-bit numbers for each operation, as in row.
package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type row struct{ Client, Call, Return, Key, Writes, Value int64 }

func byKey(history []porcupine.Operation) (parts [][]porcupine.Operation) {
	for _, operation := range history {
		key := int(operation.Input.(*row).Key)
		for len(parts) <= key {
			parts = append(parts, nil)
		}
		parts[key] = append(parts[key], operation)
	}
	return parts
}

var registers = porcupine.Model{
	Partition: byKey,
	Init:      func() any { return int64(math.MinInt64) },
	Step: func(state, input, _ any) (bool, any) {
		operation := input.(*row)
		if operation.Writes != 0 {
			return true, operation.Value
		}
		return operation.Value == state.(int64), state
	},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	data, limit := must(os.ReadFile(os.Args[1])), must(time.ParseDuration(os.Args[2]))
	rows := make([]row, len(data)/binary.Size(row{}))
	must(rows, binary.Read(bytes.NewReader(data), binary.LittleEndian, rows))
	history := make([]porcupine.Operation, len(rows))
	for k := range rows {
		it := &rows[k]
		history[k] = porcupine.Operation{ClientId: int(it.Client), Input: it, Call: it.Call, Return: it.Return}
	}
	started := time.Now()
	verdict := porcupine.CheckOperationsTimeout(registers, history, limit)
	fmt.Println(verdict, time.Since(started).Seconds())
}
