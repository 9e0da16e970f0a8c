package cli

import (
	"fmt"
	"log/slog"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weir/internal/sheet"
)

// withParser returns an option that makes kong read flags of the type T with parse. Kong's own errors suggest no valid value.
func withParser[T any](parse func(text string) (T, error)) kong.Option {
	return kong.TypeMapper(reflect.TypeFor[T](), kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		var text string
		if err := ctx.Scan.PopValueInto("value", &text); err != nil {
			return err
		}
		v, err := parse(text)
		if err != nil {
			return err
		}
		target.Set(reflect.ValueOf(v))
		return nil
	}))
}

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration; write for example 500ms, 10s or 1m", text)
	}
	return d, nil
}

// parseNumber reads a whole number as Go writes it, or as --extra accepts it, such as 1,000.
func parseNumber(text string) (int64, error) {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return n, nil
	}
	return sheet.ParseAmount(text, false)
}

func parseLevel(text string) (level slog.Level, err error) {
	if err := level.UnmarshalText([]byte(text)); err != nil {
		return 0, fmt.Errorf("%q is none of debug, info, warn, error", text)
	}
	return level, nil
}

// trimLists removes the spaces around the items of comma-separated flags, as in --join "one:7946, two:7946".
func trimLists(ctx *kong.Context) {
	for _, flag := range ctx.Selected().Flags {
		items, isList := flag.Target.Interface().([]string)
		if !isList || flag.Tag.Sep != ',' {
			continue
		}
		for i := range items {
			items[i] = strings.TrimSpace(items[i])
		}
	}
}
