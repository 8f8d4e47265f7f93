//go:build e2e

package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"chronik/cmd/internal/e2e"
)

// browser is a tab of headless Chromium. Any JavaScript error or violation of the security policy fails the test.
type browser struct {
	t   *testing.T
	ctx context.Context
}

func openBrowser(t *testing.T) *browser {
	e2e.Needs(t, "chromium")
	path, _ := exec.LookPath("chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.WindowSize(1200, 900),
		chromedp.WSURLReadTimeout(2*time.Minute))
	allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, stop := chromedp.NewContext(allocator)
	var watchers sync.WaitGroup
	t.Cleanup(func() {
		stop()
		stopAllocator()
		watchers.Wait()
	})
	exceptions, entries := chromedp.Events(ctx, runtime.ExceptionThrown), chromedp.Events(ctx, log.EntryAdded)
	watchers.Go(func() {
		for e, err := range exceptions {
			if err != nil {
				return
			}
			details, _ := json.Marshal(e.ExceptionDetails)
			t.Errorf("JavaScript error: %s", details)
		}
	})
	watchers.Go(func() {
		for e, err := range entries {
			if err != nil {
				return
			}
			if e.Entry.Level == "error" && e.Entry.Source != "network" { // a refused request is no fault of the page
				t.Errorf("browser error: %s", e.Entry.Text)
			}
			if e.Entry.Level == "error" && strings.Contains(e.Entry.URL, "/assets/") {
				t.Logf("cannot load %s: %s", e.Entry.URL, e.Entry.Text)
				// Chromium aborts its requests when another test adds or removes a network interface.
				if strings.Contains(e.Entry.Text, "ERR_NETWORK_CHANGED") {
					watchers.Go(func() { _ = chromedp.Do(ctx, chromedp.Reload()) })
				}
			}
		}
	})
	return &browser{t, ctx}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// until repeats a script until it is true. Each %s becomes an argument as a string literal. The script has top, the
// dialog in front or else the body.
func (b *browser) until(script string, args ...string) {
	b.t.Helper()
	var literals []any
	for _, arg := range args {
		literal, _ := json.Marshal(arg)
		literals = append(literals, literal)
	}
	script = fmt.Sprintf(script, literals...)
	e2e.Eventually(b.t, time.Minute, script, func() error {
		text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`(top => (`+script+`) ? '' : '> ' + top.innerText)`+
			`([...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body)`))
		if err == nil && text != "" {
			err = fmt.Errorf("the page shows: %.2000s", text)
		}
		return err
	})
}

// sees waits for texts, and checks that no text has become an element.
func (b *browser) sees(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.until(`top.innerText.includes(%s)`, text)
	}
	b.until(`!document.querySelector('main img, dialog img, #account img')`)
}

func (b *browser) lacks(text string) {
	b.t.Helper()
	b.until(`!top.innerText.includes(%s)`, text)
}

func (b *browser) click(label string) {
	b.t.Helper()
	b.until(`[...top.querySelectorAll('a, button:enabled, summary')].filter(e => e.textContent === %s).slice(0, 1)
		.map(e => e.click()).length`, label)
}

// enter takes pairs of a field's name and its value.
func (b *browser) enter(pairs ...string) {
	b.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		b.until(`[...top.querySelectorAll(%s)].map(e => {
			e.value = %s;
			['input', 'change'].forEach(type => e.dispatchEvent(new Event(type)));
		}).length`, "[name="+pairs[i]+"]", pairs[i+1])
	}
}

func (b *browser) open(fragment string) {
	b.t.Helper()
	b.until(`location.hash = %s`, fragment)
}

// press sends keys to the element that has the focus.
func (b *browser) press(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// tabTo presses Tab until the focus is on an element with a text or a name, and visibly so.
func (b *browser) tabTo(label string) {
	b.t.Helper()
	literal, _ := json.Marshal(label)
	for range 200 {
		b.press("\t")
		found, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`(e => [e.textContent, e.name].includes(`+
			string(literal)+`) && getComputedStyle(e).outlineStyle !== 'none')(document.activeElement)`))
		if err != nil {
			b.t.Fatal(err)
		} else if found {
			return
		}
	}
	b.t.Fatalf("the Tab key does not reach %q", label)
}

// fits checks that the page needs no horizontal scrolling at 400 px. With CHRONIK_SCREENSHOTS=DIR it saves pictures.
func (b *browser) fits(name string) {
	b.t.Helper()
	for _, width := range []int64{400, 1200} {
		b.do(chromedp.EmulateViewport(width, 800))
		b.until(`document.documentElement.scrollWidth <= innerWidth && top.scrollWidth <= top.clientWidth`)
		if dir := os.Getenv("CHRONIK_SCREENSHOTS"); dir != "" {
			b.screenshot(filepath.Join(dir, fmt.Sprintf("%s-%d-dark.png", name, width)), "dark")
			b.screenshot(filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, width)), "light")
		}
	}
}

func (b *browser) screenshot(path, scheme string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	if err != nil {
		b.t.Fatal(err)
	}
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(path, png, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
