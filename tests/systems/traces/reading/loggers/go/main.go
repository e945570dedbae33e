// Logs the steps on standard input with the Go library that the argument names, in its usual production setup.
package main

import (
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"slices"

	"github.com/rs/zerolog"
	"github.com/sirupsen/logrus"
	"go.uber.org/zap"
)

type step struct {
	Action     string
	Context    map[string]any
	Parameters map[string]any
}

func pairs(fields map[string]any) (flat []any) {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		flat = append(flat, key, fields[key])
	}
	return flat
}

func main() {
	bySlog := slog.New(slog.NewJSONHandler(os.Stderr, nil))
	byZap := zap.Must(zap.NewProduction()).Sugar()
	byZerolog := zerolog.New(os.Stderr).With().Timestamp().Logger()
	logrus.SetFormatter(&logrus.JSONFormatter{})
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var s step
		if err := input.Decode(&s); err != nil {
			panic(err)
		}
		switch os.Args[1] {
		case "slog":
			bySlog.With(pairs(s.Context)...).Info(s.Action, pairs(s.Parameters)...)
		case "zap":
			byZap.With(pairs(s.Context)...).Infow(s.Action, pairs(s.Parameters)...)
		case "zerolog":
			bound := byZerolog.With().Fields(s.Context).Logger()
			bound.Info().Fields(s.Parameters).Msg(s.Action)
		case "logrus":
			logrus.WithFields(s.Context).WithFields(s.Parameters).Info(s.Action)
		}
	}
}
