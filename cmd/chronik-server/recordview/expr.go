package recordview

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/compiler"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"
	"github.com/expr-lang/expr/vm"
)

const (
	maxSource = 4096 // bytes of an expression, a list of columns or a template
	maxNodes  = 1000
)

var (
	variables  = []string{"key", "value", "headers", "topic", "partition", "offset", "timestamp"}
	predicates = []string{"all", "any", "count", "filter", "find", "map", "none", "one"}
)

// Expr is a compiled expression of expr-lang. It is safe for concurrent use.
type Expr struct {
	program      *vm.Program
	onlyVariable bool // the whole expression is one variable, such as value
}

// Compile parses an expression about a record.
func Compile(source string) (*Expr, error) {
	if len(source) > maxSource {
		return nil, invalid("the expression exceeds %d bytes", maxSource)
	}
	r := rewriter{config: conf.CreateNew(), numbers: map[int]number{}}
	r.config.Optimize = false
	program, err := r.compile(source)
	if at, ok := errors.AsType[*file.Error](err); ok {
		err = fmt.Errorf("%s at character %d", at.Message, at.From+1)
	}
	if err != nil {
		return nil, invalid("invalid expression %.100q: %v", source, err)
	}
	return &Expr{program, slices.Contains(variables, strings.TrimSpace(source))}, nil
}

// evaluate runs the program, and converts its result within the same budget.
func evaluate[T any](x *Expr, v *View, convert func(*evaluation, operand) T) (out T, err error) {
	e := &evaluation{view: v, keepBytes: x.onlyVariable}
	result, err := vm.Run(x.program, e)
	if err == nil {
		out = convert(e, result)
	}
	if e.err != nil {
		return *new(T), e.err
	}
	return out, err
}

// Match reports whether a condition holds. A missing field is null, which is neither less nor greater than anything.
func (x *Expr) Match(v *View) (bool, error) { return evaluate(x, v, (*evaluation).truth) }

// JSON returns the result as JSON, with binary data as in admin.Bytes.
func (x *Expr) JSON(v *View) (json.RawMessage, error) {
	return evaluate(x, v, func(e *evaluation, result operand) json.RawMessage { return e.appendJSON(nil, result) })
}

// Text returns a string as it is, and any other result as JSON.
func (x *Expr) Text(v *View) (string, error) { return evaluate(x, v, (*evaluation).format) }

// rewriter replaces the library's operations on data, which round, overflow and are not metered, by calls of ours.
// It refuses all syntax that it does not know.
type rewriter struct {
	config  *conf.Config
	numbers map[int]number // literals by position
	// dialect, if set, rewrites a node of another language, or returns nil if the node means the same in ours.
	dialect func(ast.Node) ast.Node
	nodes   int
	err     error
}

func (r *rewriter) compile(source string) (*vm.Program, error) {
	tokens, err := lexer.Lex(file.NewSource(source))
	if err != nil {
		return nil, err
	}
	// The parser would round decimals and refuse large integers, so it gets zeros in their place.
	masked := []rune(source)
	for _, t := range tokens {
		if t.Is(lexer.Operator, "=") {
			return nil, errors.New("use == to compare")
		}
		if t.Kind == lexer.Number {
			n, ok := parseLiteral(t.Value)
			if !ok {
				return nil, fmt.Errorf("invalid decimal number %.40s", t.Value)
			}
			r.numbers[t.From] = n
			copy(masked[t.From:t.To], []rune(strings.Repeat("0", t.To-t.From)))
		}
	}
	tree, err := parser.ParseWithConfig(string(masked), r.config)
	if err != nil {
		return nil, err
	}
	tree.Node = r.rewrite(tree.Node)
	if r.err != nil {
		return nil, r.err
	}
	return compiler.Compile(tree, r.config)
}

func (r *rewriter) refuse(format string, args ...any) ast.Node {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
	return &ast.NilNode{}
}

// call returns a node that applies op to the rewritten arguments, and charges for one step.
func (r *rewriter) call(op operation, args ...ast.Node) ast.Node {
	name := strconv.Itoa(len(r.config.Functions))
	r.config.Functions[name] = &builtin.Function{Name: name, Func: func(args ...any) (any, error) {
		e := args[0].(*evaluation)
		if !e.charge(stepCost) {
			return nil, e.err
		}
		result := op(e, args[1:])
		return result, e.err
	}}
	node := &ast.CallNode{Callee: &ast.IdentifierNode{Value: name}, Arguments: []ast.Node{&ast.IdentifierNode{Value: "$env"}}}
	for _, arg := range args {
		node.Arguments = append(node.Arguments, r.rewrite(arg))
	}
	return node
}

func (r *rewriter) condition(n ast.Node) ast.Node {
	return r.call(func(e *evaluation, a []operand) operand { return e.truth(a[0]) }, n)
}

func (r *rewriter) rewrite(node ast.Node) ast.Node {
	r.nodes++
	if r.nodes > maxNodes {
		return r.refuse("it has more than %d terms", maxNodes)
	}
	if r.dialect != nil {
		if rewritten := r.dialect(node); rewritten != nil {
			return rewritten
		}
	}
	switch n := node.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.StringNode:
		return n
	case *ast.PointerNode:
		if n.Name == "" {
			return n
		}
	case *ast.IntegerNode:
		return &ast.ConstantNode{Value: r.numbers[n.Location().From]}
	case *ast.IdentifierNode:
		if n.Value == "null" {
			return &ast.NilNode{}
		}
		if !slices.Contains(variables, n.Value) {
			return r.refuse("unknown name %[1]s; write a field as value.%[1]s and a string as %[1]q; available: %[2]s",
				n.Value, strings.Join(variables, ", "))
		}
		return r.call(func(e *evaluation, _ []operand) operand { return e.variable(n.Value) })
	case *ast.ChainNode:
		return r.rewrite(n.Node)
	case *ast.MemberNode:
		return r.call(func(e *evaluation, a []operand) operand { return e.member(a[0], a[1]) }, n.Node, n.Property)
	case *ast.ArrayNode:
		return r.call(func(e *evaluation, a []operand) operand { return append([]operand{}, e.items(a)...) }, n.Nodes...)
	case *ast.ConditionalNode:
		return &ast.ConditionalNode{Cond: r.condition(n.Cond), Exp1: r.rewrite(n.Exp1), Exp2: r.rewrite(n.Exp2)}
	case *ast.UnaryNode:
		if n.Operator == "-" || n.Operator == "+" {
			return r.call(func(e *evaluation, a []operand) operand { return e.calculate(n.Operator, 0, a[0]) }, n.Node)
		}
		return &ast.UnaryNode{Operator: n.Operator, Node: r.condition(n.Node)}
	case *ast.BinaryNode:
		return r.binary(n)
	case *ast.BuiltinNode:
		return r.function(n.Name, n.Arguments)
	case *ast.CallNode:
		if name, ok := n.Callee.(*ast.IdentifierNode); ok {
			return r.function(name.Value, n.Arguments)
		}
		return r.refuse(`methods are not supported; use an operator or a function, as in lower(key) contains "a"`)
	}
	return r.refuse("unsupported syntax at character %d", node.Location().From+1)
}

func (r *rewriter) binary(n *ast.BinaryNode) ast.Node {
	switch n.Operator {
	case "&&", "and", "||", "or":
		return &ast.BinaryNode{Operator: n.Operator, Left: r.condition(n.Left), Right: r.condition(n.Right)}
	case "??":
		return &ast.BinaryNode{Operator: n.Operator, Left: r.call(identity, n.Left), Right: r.rewrite(n.Right)}
	case "matches":
		pattern, ok := n.Right.(*ast.StringNode)
		if !ok {
			return r.refuse("matches needs a pattern in quotes")
		}
		op, size, err := matcher(pattern.Value)
		if err != nil {
			return r.refuse("%v", err)
		}
		r.nodes += size / 10
		return r.call(op, n.Left)
	}
	if op := operator(n.Operator); op != nil {
		return r.call(op, n.Left, n.Right)
	}
	return r.refuse("the operator %s is not supported", n.Operator)
}

func (r *rewriter) function(name string, args []ast.Node) ast.Node {
	if slices.Contains(predicates, name) {
		if len(args) != 2 {
			return r.refuse("%[1]s needs a list and an expression, as in %[1]s(value.items, .price > 5)", name)
		}
		list := r.call(func(e *evaluation, a []operand) operand { return e.items(a[0]) }, args[0])
		body, each := args[1], r.condition
		if p, ok := body.(*ast.PredicateNode); ok {
			body = p.Node
		}
		if name == "map" {
			each = r.rewrite
		}
		return &ast.BuiltinNode{Name: name, Arguments: []ast.Node{list, &ast.PredicateNode{Node: each(body)}}}
	}
	f := functions[name]
	switch {
	case f == nil:
		return r.refuse("unknown function %s; available: %s", name,
			strings.Join(slices.Concat(slices.Sorted(maps.Keys(functions)), predicates), ", "))
	case len(args) != 1:
		return r.refuse("%s takes one argument", name)
	}
	return r.call(func(e *evaluation, a []operand) operand {
		if a[0] == nil {
			return nil
		}
		return f(e, a[0])
	}, args...)
}
