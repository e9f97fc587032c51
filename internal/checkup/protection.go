package checkup

import (
	"math"
	"slices"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/message"
)

const protectionGuide = "https://github.com/redlatch/redlatch/blob/main/docs/operating.md#choosing-a-protection"

// tenth is the precision with which the findings state the overlap that a protection covers.
const tenth = 100 * time.Millisecond

// A loss is an event in which a server forgets locks that clients still hold.
type loss int

const (
	restart  loss = iota + 1
	failover      // the old master can keep granting locks for a while
	lostTail      // the server restarts from a log that lacks the latest writes, which the default pause does not notice
	eviction      // the restart guard does not notice it
)

// A protection is an option that makes the next holder wait until a forgotten lock has expired.
type protection struct {
	name     string
	option   option
	length   time.Duration // 0 if the locks do not use the option
	lifetime time.Duration // how long a forgotten lock can remain valid
	most     time.Duration // the longest overlap that the option can cover, whatever its length
}

// guard returns the restart guard of the locks. If a holder moves to the new master, its key on the old master can
// expire after two thirds of the expiry. The guard does not stop the old master, so the overlap must be shorter.
func (s *Setup) guard() protection {
	keyLasts := s.Expiry - s.Expiry/3
	return protection{"the restart guard", withGuard, s.Guard, max(s.Expiry, s.MinHold), keyLasts - time.Nanosecond}
}

// delay returns the start delay of the locks.
func (s *Setup) delay() protection {
	return protection{"the start delay", withDelay, s.StartDelay, s.Expiry, math.MaxInt64}
}

// hasProtection reports whether the locks use the restart guard or the start delay.
func (s *Setup) hasProtection() bool { return s.Guard > 0 || s.StartDelay > 0 }

// risk adds a finding that n can lose locks. The finding is a note if the protection of n prevents a second holder,
// and a warning if the locks rely on an option that does not. Without such an option, it has the given severity.
func (f *finder) risk(s check.Severity, n *nodeResult, l loss, format string, args ...any) {
	advice, protected := f.protection(n, l)
	switch {
	case protected:
		s = check.SeverityNote
	case f.setup.hasProtection():
		s = check.SeverityWarning
	}
	f.unprotected = f.unprotected || !protected
	f.add(s, n.Node, "%s %s", f.style.Sprintf(format, args...), advice)
}

// protection reports whether the options prevent a second holder after a loss on n. The text names the option that
// does so, or else the option to use.
func (f *finder) protection(n *nodeResult, l loss) (text string, protected bool) {
	if n.rehashes {
		return "no option prevents a second holder with this client", false
	}
	if n.Protection.Kind == check.ProtectionPause {
		return f.pauseCovers(n, l)
	}
	guard, delay := f.setup.guard(), f.setup.delay()
	usable := []protection{delay}
	if n.Guard.State == check.AbilityYes && l != eviction {
		usable = []protection{guard, delay}
	}
	usable = slices.DeleteFunc(usable, func(p protection) bool { return p.length == 0 })
	overlap, _ := n.overlap()
	for _, p := range usable {
		switch covered := min(p.length-p.lifetime, p.most); {
		case covered < 0:
		case l != failover:
			return p.name + " prevents a second holder", true
		case covered >= overlap:
			return f.style.Sprintf("%s prevents a second holder if an old master stops within %v of the promotion", p.name, covered.Truncate(tenth)), true
		}
	}
	if len(usable) == 0 {
		return f.advice(n, l), false
	}
	p := usable[0]
	if overlap > p.most {
		return f.style.Sprintf("with this expiry, no length of %s is enough unless an old master stops within %v: %s", p.name, p.most.Truncate(tenth), f.advice(n, l)), false
	}
	return f.style.Sprintf("%s is too short for an old master to stop%s and its locks to expire: use %v", p.name, n.stopsAfter(), p.enoughFor(n)), false
}

// advice tells which protection to use against a loss on n. It prefers the guard, which does not delay each turn.
func (f *finder) advice(n *nodeResult, l loss) string {
	guard, delay := f.setup.guard(), f.setup.delay()
	overlap, _ := n.overlap()
	switch {
	case l == eviction, guard.most < min(overlap, leastOverlap):
	case n.Guard.State == check.AbilityUnknown && guard.length > 0:
		return f.style.Sprintf("it is not known whether the restart guard works here: if it does not, use %v", delay.enoughFor(n))
	case n.Guard.Why == needsTag && l == failover && n.Server != "": // the guard also needs INFO
		return f.style.Sprintf("use %v, or %v, with all locks on one shard: %v", delay.enoughFor(n), guard.enoughFor(n), message.Constant(addTag))
	case n.Guard.State != check.AbilityYes:
	case overlap > guard.most:
		return f.style.Sprintf("use %v, or %v", delay.enoughFor(n), guard.enoughFor(n))
	default:
		return f.style.Sprintf("use %v", guard.enoughFor(n))
	}
	return f.style.Sprintf("use %v", delay.enoughFor(n))
}

// enoughFor returns the option with the shortest duration that covers each kind of loss on n. If no duration covers
// the overlap of n, the text also names the setting that shortens the overlap.
func (p protection) enoughFor(n *nodeResult) message.Func {
	overlap, known := n.overlap()
	rounded := (overlap + time.Second - 1).Truncate(time.Second)
	shorter := p.most.Truncate(time.Second)
	format := string(p.option) + "(%v) or longer"
	return func(s message.Style) string {
		switch {
		case overlap > p.most:
			return s.Sprintf(format+" after you set %s", p.lifetime+shorter, n.settingFor(shorter))
		case !known:
			return s.Sprintf(format+" if an old master stops within %v", p.lifetime+rounded, overlap)
		}
		return s.Sprintf(format, p.lifetime+rounded)
	}
}

// guide is a step of the check that points to the table of protections if another step has found an unprotected risk.
func (f *finder) guide() {
	if f.unprotected {
		f.add(check.SeverityNote, -1, "if a rare second holder does no harm, locks need no further protection; the start delay suits leaders, cron jobs and migrations, and short locks can use the restart guard or fencing tokens: see %s", protectionGuide)
	}
}
