package config

import (
	"slices"
	"strconv"
	"strings"
)

const keyProviders = "config.providers"

var providerRows = []row{
	{name: keyProviders, scope: perNode, typ: TypeList, atStart: true, update: clusterWide,
		doc: "Names of the config providers that static settings refer to. Dynamic configs are never resolved."},
}

// providerRow returns the row of a provider's class or parameter, or nil. A parameter may be a secret.
func providerRow(name string) *row {
	if !strings.HasPrefix(name, keyProviders+".") {
		return nil
	}
	return &row{name: name, typ: TypePassword, none: true, atStart: true}
}

// Redact hides the values in a message, also if it quotes them, splits them as lists or changes their case.
func Redact(message string, values []string) string {
	const shortest = 4 // hiding a node id would garble line numbers
	var forms []string
	for _, value := range values {
		for _, part := range append(Elements(strings.ReplaceAll(value, ";", ",")), strings.TrimSpace(value)) {
			for _, form := range []string{part, strings.ToLower(part), strings.ToUpper(part)} {
				quoted := strconv.Quote(form)
				forms = append(forms, form, quoted[1:len(quoted)-1])
			}
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, form := range forms {
		if len(form) >= shortest {
			pairs = append(pairs, form, "[hidden]")
		}
	}
	return strings.NewReplacer(pairs...).Replace(message)
}

// Redact hides the values of the configs that came from a config provider in a message.
func (s *Settings) Redact(message string) string {
	var values []string
	for _, key := range s.Provided {
		values = append(values, s.Kafka[key])
	}
	return Redact(message, values)
}

// hideProvided removes the static values that came from a config provider.
func (b *Broker) hideProvided(d *Described) {
	if b.settings == nil {
		return
	}
	for i, s := range d.Synonyms {
		if s.Source != SourceStaticBroker || !slices.Contains(b.settings.Provided, s.Name) {
			continue
		}
		d.Synonyms[i].Value = nil
		if i == 0 {
			d.Value, d.Sensitive = nil, true
		}
	}
}
