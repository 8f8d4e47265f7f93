package console

import (
	"cmp"
	"net/http"

	definition "chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// ownRegistry returns the cluster's registry for a write. It fails with an external one, which would apply the
// operator's rights instead of the user's.
func (c *call) ownRegistry() (*schemaclient.Client, error) {
	if c.console.Registry != nil {
		return nil, refuse(http.StatusForbidden, "the console only reads the registry of --console-registry; "+
			"use `chronik-server schema` with your own credentials")
	}
	return c.admin.Schemas.Registry(), nil
}

// changedSubject is ownRegistry for a change that needs a subject.
func (c *call) changedSubject() (*schemaclient.Client, string, error) {
	registry, err := c.ownRegistry()
	name := c.query("name")
	if err == nil && name == "" {
		err = invalid("name is missing; give the subject")
	}
	return registry, name, err
}

type newSchema struct {
	// Type is AVRO, which is the default, PROTOBUF or JSON.
	Type       definition.Type        `json:"type,omitempty"`
	Schema     string                 `json:"schema"`
	References []definition.Reference `json:"references,omitempty"`
}

type registered struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
}

func (c *call) registerSchema(in newSchema) (registered, error) {
	registry, name, err := c.changedSubject()
	if err != nil {
		return registered{}, err
	}
	s, err := registry.Register(c.ctx, name, definition.Definition{Type: in.Type, Text: in.Schema, References: in.References}, false)
	return registered{cmp.Or(s.Subject, name), s.Version, s.ID}, err
}

type deletedVersions struct {
	Deleted []int32 `json:"deleted"`
}

func (c *call) deleteSubject() (out deletedVersions, err error) {
	registry, name, err := c.changedSubject()
	if err != nil {
		return out, err
	}
	var version int64 // 0 is all, which a request must spell out
	if given := c.query("version"); given != "all" {
		version, err = number("version", given, 32)
		if err != nil || version == 0 {
			return out, invalid("invalid version %q; use a number from 1, or all", given)
		}
	}
	permanent := c.query("permanent")
	if permanent != "" && permanent != "true" && permanent != "false" {
		return out, invalid("invalid permanent %q; use true or false", permanent)
	}
	deleted, err := registry.Delete(c.ctx, name, int32(version), permanent == "true")
	return deletedVersions{nonNil(deleted)}, err
}

// subjectConfig is the effective config of a subject or the registry. The Own fields are "" if the value is inherited.
type subjectConfig struct {
	Compatibility    definition.Level `json:"compatibility"`
	OwnCompatibility definition.Level `json:"own_compatibility"`
	Mode             schemaapi.Mode   `json:"mode"`
	OwnMode          schemaapi.Mode   `json:"own_mode"`
}

func (c *call) getSubjectConfig() (subjectConfig, error) {
	registry, err := c.ownRegistry()
	if err != nil {
		return subjectConfig{}, err
	}
	name := c.query("name")
	config, err1 := registry.Config(c.ctx, name)
	own, err2 := registry.OwnConfig(c.ctx, name)
	mode, err3 := registry.Mode(c.ctx, name)
	ownMode, err4 := registry.OwnMode(c.ctx, name)
	return subjectConfig{config.Level, own.Level, mode, ownMode}, cmp.Or(err1, err2, err3, err4)
}

// subjectChange must set exactly one field, since the registry cannot change both at once. "" restores the inherited value.
type subjectChange struct {
	Compatibility *definition.Level `json:"compatibility,omitempty"`
	Mode          *schemaapi.Mode   `json:"mode,omitempty"`
}

func (c *call) configureSubject(in subjectChange) (done, error) {
	registry, err := c.ownRegistry()
	switch name := c.query("name"); {
	case err != nil:
	case (in.Compatibility == nil) == (in.Mode == nil):
		err = invalid("give either compatibility or mode")
	case in.Mode != nil && *in.Mode == "":
		err = registry.DeleteMode(c.ctx, name)
	case in.Mode != nil:
		err = registry.SetMode(c.ctx, name, *in.Mode, false)
	case *in.Compatibility == "":
		err = c.inheritCompatibility(registry, name)
	default:
		err = registry.SetConfig(c.ctx, name, schemaapi.Config{Level: *in.Compatibility})
	}
	return done{}, err
}

// inheritCompatibility removes the compatibility override. The registry can only delete a whole config, so this refuses
// if the config contains other settings.
func (c *call) inheritCompatibility(registry *schemaclient.Client, name string) error {
	own, err := registry.OwnConfig(c.ctx, name)
	if err != nil || own.Level == "" {
		return err
	}
	if own != (schemaapi.Config{Level: own.Level}) {
		return refuse(http.StatusConflict, "inheriting would also remove the other settings in this config; choose a level instead")
	}
	return registry.DeleteConfig(c.ctx, name)
}
