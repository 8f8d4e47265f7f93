package api

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"chronik/actors/access/gate"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// rootLogger is the name of a node's only logger (KIP-412).
const rootLogger = "root"

// sourceBrokerLogger is DYNAMIC_BROKER_LOGGER_CONFIG.
const sourceBrokerLogger = 6

type logLevel struct {
	name  string
	level slog.Level
}

// logLevels are Kafka's levels, most verbose first.
var logLevels = []logLevel{
	{"TRACE", slog.LevelDebug - 4}, {"DEBUG", slog.LevelDebug}, {"INFO", slog.LevelInfo}, {"WARN", slog.LevelWarn},
	{"ERROR", slog.LevelError}, {"FATAL", slog.LevelError + 4},
}

// describeLogger describes the BROKER_LOGGER resource of a node.
func (c *Call) describeLogger(node string) ([]config.Described, kerror.Code, string) {
	switch id, err := strconv.ParseInt(node, 10, 32); {
	case node == "":
		return nil, kerror.InvalidRequest, "Broker id must not be empty"
	case err != nil:
		return nil, kerror.InvalidRequest, "Broker id must be an integer, but it is: " + node
	case id != int64(c.View().NodeID):
		return nil, kerror.InvalidRequest,
			fmt.Sprintf("Unexpected broker id, expected %d but received %s", c.View().NodeID, node)
	}
	i := slices.IndexFunc(logLevels, func(l logLevel) bool { return c.Env().Logs(l.level) })
	if i < 0 {
		i = len(logLevels) - 1
	}
	name := logLevels[i].name
	return []config.Described{{Name: rootLogger, Value: &name, Source: sourceBrokerLogger}}, kerror.None, ""
}

// alterLogger sets the log level of this node until it restarts.
func (c *Call) alterLogger(r *message.AlterResource, validateOnly bool) (kerror.Code, string) {
	switch id, err := strconv.ParseInt(r.Name, 10, 32); {
	case r.Replace:
		return kerror.InvalidRequest, fmt.Sprintf("Unknown resource type %d", r.Type)
	case err != nil:
		return kerror.InvalidRequest, "Node id must be an integer, but it is: " + r.Name
	case id != int64(c.View().NodeID):
		return kerror.InvalidRequest, fmt.Sprintf("Unexpected node id. Expected %d, but received %d", c.View().NodeID, id)
	case len(r.Ops) == 0:
		return kerror.None, ""
	}
	var wanted logLevel
	for _, op := range r.Ops {
		level, code, text := levelOf(op)
		if code != kerror.None {
			return code, text
		}
		wanted = level
	}
	e := c.Env()
	if e.LogLevel == nil {
		return kerror.InvalidRequest, "The log level is set by the program that embeds this broker"
	}
	if !validateOnly {
		// The change is logged at the more verbose of the two levels.
		e.LogLevel.Set(min(e.LogLevel.Level(), wanted.level))
		e.Log.Warn("log level changed", "log_level", wanted.name, "remote", c.Client.Host)
		e.LogLevel.Set(wanted.level)
		c.recorder().Change("alter-log-level", 0, r.Name, wanted.name, gate.Outcome(kerror.None))
	}
	return kerror.None, ""
}

// levelOf returns the level that an operation sets, or Apache Kafka's error.
func levelOf(op message.AlterConfig) (logLevel, kerror.Code, string) {
	switch {
	case op.Op != config.OpDelete && op.Value == nil:
		return logLevel{}, kerror.InvalidRequest, "Null value not supported for : " + op.Key
	case op.Op == config.OpAppend:
		return logLevel{}, kerror.InvalidRequest, "APPEND operation is not allowed for the BROKER_LOGGER resource"
	case op.Op == config.OpSubtract:
		return logLevel{}, kerror.InvalidRequest, "SUBTRACT operation is not allowed for the BROKER_LOGGER resource"
	case op.Op != config.OpSet && op.Op != config.OpDelete:
		return logLevel{}, kerror.InvalidRequest, fmt.Sprintf("Unknown operation type %d", op.Op)
	case op.Key != rootLogger:
		return logLevel{}, kerror.InvalidConfig, fmt.Sprintf("Logger %s does not exist! The only logger is root.", op.Key)
	case op.Op == config.OpDelete:
		return logLevel{}, kerror.InvalidRequest, "Removing the log level of the root logger is not allowed"
	}
	i := slices.IndexFunc(logLevels, func(l logLevel) bool { return l.name == *op.Value })
	if i < 0 {
		return logLevel{}, kerror.InvalidConfig, fmt.Sprintf("Cannot set the log level of root to %s as it is not a "+
			"supported log level. Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN", *op.Value)
	}
	return logLevels[i], kerror.None, ""
}
