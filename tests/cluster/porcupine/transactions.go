// The model of the whole key space, for the histories of tests/simulation/histories/serializability.py.
// A history that is linearizable with all items as one object is strictly serializable.
package main

import (
	"encoding/json"
	"math"
	"os"
	"reflect"

	"github.com/anishathalye/porcupine"
)

type deed struct {
	Steps []struct {
		Verb, Key, Value string
		Count            int64
	}
	Invoked  int64
	Returned *int64
}

type holding struct {
	value string
	count int64
}

// space has no entry for an absent item.
type space map[string]holding

func transact(state, in, _ interface{}) (bool, interface{}) {
	call, after := in.(deed), space{}
	for key, held := range state.(space) {
		after[key] = held
	}
	for _, step := range call.Steps {
		held, told, fits := after[step.Key], holding{step.Value, step.Count}, true
		switch step.Verb {
		case "is":
			fits = held == told
		case "has":
			fits = held.value == told.value
		case "covers":
			fits = held.count >= told.count
		case "add":
			after[step.Key] = holding{told.value, held.count + told.count}
		case "put":
			after[step.Key] = told
			if told.value == "" {
				delete(after, step.Key)
			}
		default:
			panic("no such verb: " + step.Verb)
		}
		if !fits {
			return call.Returned == nil, state // Only an unknown one may have been cancelled.
		}
	}
	return true, after
}

var wholeSpace = porcupine.Model{
	Init:  func() interface{} { return space{} },
	Step:  transact,
	Equal: reflect.DeepEqual,
}

// readDeeds gives the whole history as that of one key.
func readDeeds(path string) map[string][]porcupine.Operation {
	content, err := os.ReadFile(path)
	must(err)
	var deeds []deed
	must(json.Unmarshal(content, &deeds))
	operations := make([]porcupine.Operation, len(deeds))
	for number, each := range deeds {
		operations[number] = porcupine.Operation{Input: each, Call: each.Invoked, Return: math.MaxInt64}
		if each.Returned != nil {
			operations[number].Return = *each.Returned
		}
	}
	return map[string][]porcupine.Operation{"*": operations}
}
