package ask

import (
	"encoding/json/v2"
	"fmt"
	"time"

	"weir/internal/records/override"
	"weir/limiter/customers"
	"weir/policy"
)

// ReadOverrides reads a CSV file as an import does, but without a node. An end in the past is valid, and a part that the
// policy cannot apply causes a warning. narrow may change each override, and reports whether it concerns the policy.
func ReadOverrides(path string, p *policy.Policy, narrow func(*override.Override) bool) (_ *override.Index, warnings []string, _ error) {
	const mostWarnings = 5
	file, err := readOverrideFile(path, new(columnNames))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %s", path, printable(err.Error()))
	}
	if err := file.err(path); err != nil {
		return nil, nil, err
	}
	for _, warning := range file.warnings {
		warnings = append(warnings, path+": "+printable(warning))
	}
	index, validate, inertParts := new(override.Index), customers.OverrideValidator(p), 0
	for _, row := range file.rows {
		o, err := row.override()
		if err == nil && !narrow(&o) {
			continue
		}
		var inert []*policy.FieldError
		if err == nil {
			inert, err = validate(&o)
		}
		if err == nil {
			err = index.Set(o.Encode())
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s: line %d: %s", path, row.line, printable(err.Error()))
		}
		for _, part := range inert {
			if inertParts++; inertParts <= mostWarnings {
				warnings = append(warnings, fmt.Sprintf("%s: line %d: %s", path, row.line, printable(part.Error())))
			}
		}
	}
	if inertParts > mostWarnings {
		warnings = append(warnings, fmt.Sprintf("%s: %d parts in all do not fit the policy", path, inertParts))
	}
	return index, warnings, nil
}

// override returns the row's override. Its time is made from the line number, so that a row further down counts as later.
func (r importRow) override() (o override.Override, err error) {
	var j override.JSON
	if err := json.Unmarshal(r.body, &j); err != nil {
		return o, err
	}
	if j.For != "" {
		return o, &policy.FieldError{Field: "for", Detail: "a duration has no start in a log; use until"}
	}
	if j.UntilPeriodEnd {
		return o, &policy.FieldError{Field: "until", Detail: "a log has no running period; write a time"}
	}
	o, err = customers.OverrideOf(&j, time.Time{})
	o.At = time.Unix(int64(r.line), 0)
	return o, err
}
