package ask

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"slices"

	"weir/httpfront/adminapi"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
)

// Block makes all nodes refuse a caller for some time.
type Block struct {
	Caller
	Credential
	Param    Param  `help:"Value of the key part params.NAME, instead of a caller." env:"-" placeholder:"NAME=VALUE" group:"Caller:"`
	KeyStdin bool   `help:"Read an API key of weir proxy from standard input, as --param key=ITS_HASH." env:"-" group:"Caller:"`
	For      string `help:"How long, from 1ms to 30d, such as 1h." env:"-" placeholder:"DURATION" group:"Block:"`
	Reason   string `help:"Reason, such as a ticket; weir why and the log show it." env:"-" placeholder:"TEXT" group:"Block:"`
	By       string `help:"Who blocks, unless the token has a name; your login name if not given." env:"-" placeholder:"NAME" group:"Block:"`
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Block) Help() string {
	return `Blocks an account, an address, a network or the value of a param, for at most 30 days.

Examples:

	# Block an account for an hour
	weir block --account 1001 --for 1h --reason "ticket 4711"

	# Block a network, which needs the role admin
	weir block --ip 203.0.113.0/24 --for 1h

Notes:

Blocking an account covers all its credentials and applications, unless you name one. Blocking an address or a network covers requests without an account. Blocking a param bans its value in every bucket whose key has it.

Accounts with the policy's bypass_flag pass any block. A block of an address or a network also covers limits inside handlers, if their subject has that ip and no account. Other blocks do not, so let the requests of those handlers count in a route, too.`
}

// Run blocks the caller and prints until when.
func (b *Block) Run(stdout io.Writer) error {
	if b.For == "" {
		return errors.New("--for: say for how long, such as 1h")
	}
	if err := b.Param.takeKey(b.KeyStdin); err != nil {
		return err
	}
	if b.Param.name != "" {
		return b.blockParam(stdout)
	}
	callers, err := b.refs(&b.Caller, &b.Credential)
	if err != nil {
		return err
	}
	var found adminapi.Blocked
	var lines string
	for done, caller := range callers {
		line, err := b.ask("/v1/block", b.request(caller), &found)
		if err != nil {
			return b.withOutcomeHint(withProgress(err, done, len(callers)), whyCommand(&b.Caller, b.Param))
		}
		lines += line
	}
	text := fmt.Sprintf("%s is blocked until %s\n", b.subject(&b.Caller), endOf(found.Block))
	return b.print(stdout, text+b.exception()+describeUnreached(found.Unreached), lines)
}

func (b *Block) blockParam(stdout io.Writer) error {
	ref, err := paramRef(b.Param, &b.Caller, &b.Credential)
	if err != nil {
		return err
	}
	var found adminapi.Blocked
	line, err := b.ask("/v1/block", b.request(ref), &found)
	if err != nil {
		return b.withOutcomeHint(err, whyCommand(&b.Caller, b.Param))
	}
	text := fmt.Sprintf("%s is blocked until %s\nThis covers only requests that count in a bucket with params.%s in its key\n",
		printable(b.Param.subject().String()), endOf(found.Block), printable(b.Param.name))
	return b.print(stdout, text+warningsOf(found.Written), line)
}

func (b *Block) request(caller adminapi.CallerRef) adminapi.BlockRequest {
	return adminapi.BlockRequest{CallerRef: caller, For: b.For, Reason: b.Reason, By: cmp.Or(b.By, loginName())}
}

// withProgress adds to an error how many credentials of an account the command has changed before it.
func withProgress(err error, done, all int) error {
	if done == 0 {
		return err
	}
	return fmt.Errorf("%w; it is done for %d of %d credentials, and repeating the command is harmless", err, done, all)
}

// whyCommand returns the command that shows the blocks of a caller or a param.
func whyCommand(c *Caller, param Param) commandText {
	return commandText("weir why").with("account", c.Account).with("ip", c.IP).with("caller", c.Hash).with("param", param.text())
}

// Unblock lifts the block of a caller.
type Unblock struct {
	Caller
	Credential
	Param    Param  `help:"Value of the key part params.NAME, instead of a caller." env:"-" placeholder:"NAME=VALUE" group:"Caller:"`
	KeyStdin bool   `help:"Read an API key of weir proxy from standard input, as --param key=ITS_HASH." env:"-" group:"Caller:"`
	Reason   string `help:"Reason, for the history." env:"-" placeholder:"TEXT"`
	Author
	AdminPort
}

// Help implements kong.HelpProvider.
func (*Unblock) Help() string {
	return `Lifts what weir block with the same flags has blocked. If another block or the block_for of a bucket still refuses the caller, it prints the command that lifts that.

Example:

	# Admit an account again
	weir unblock --account 1001`
}

// Run lifts the block.
func (u *Unblock) Run(stdout io.Writer) error {
	if err := u.Param.takeKey(u.KeyStdin); err != nil {
		return err
	}
	if u.Param.name != "" {
		return u.unblockParam(stdout)
	}
	callers, err := u.refs(&u.Caller, &u.Credential)
	if err != nil {
		return err
	}
	var found adminapi.Unblocked
	var lines string
	was := false
	for done, caller := range callers {
		line, err := u.ask(u.sign("/v1/unblock", withReason(nil, u.Reason)), caller, &found)
		if err != nil {
			return u.withOutcomeHint(withProgress(err, done, len(callers)), whyCommand(&u.Caller, u.Param))
		}
		lines += line
		was = was || found.Was
	}
	return u.print(stdout, u.subject(&u.Caller)+u.describe(was, new(search))+u.exception()+warningsOf(found.Written), lines)
}

// describe returns the rest of the sentence that begins with the caller's label. It also names the blocks that are left, and the
// penalties of block_for, which only a reset lifts.
func (u *Unblock) describe(wasBlocked bool, s *search) string {
	if u.JSON { // The text is not printed, so the call is not needed.
		return ""
	}
	text := " was not blocked"
	if wasBlocked {
		text = " is no longer blocked"
	}
	found, _, err := u.why(&u.Caller, s)
	if i := slices.IndexFunc(found.Blocks, func(b adminapi.CallerBlock) bool { return b.Network != "" }); i >= 0 {
		lift := u.withFlags(commandText("weir unblock").with("ip", found.Blocks[i].Network))
		return text + " itself, but its network is; to lift that: " + printable(string(lift)) + "\n" + found.describePenalties()
	}
	if left := u.describeLeft(found); left != "" {
		return text + left + found.describePenalties()
	}
	if penalties := found.describePenalties(); penalties != "" {
		return text + " by an operator\n" + penalties
	}
	if err != nil {
		return text + "\nNot checked: other blocks, and those that the block_for of a bucket has started; weir why shows them\n"
	}
	if u.Application != "" {
		return text + "\nNot checked: blocks that the block_for of a bucket has started; weir decide --action peek shows them\n"
	}
	return text + "\n"
}

// describeLeft returns the rest of the first line if other blocks of the account still refuse the caller, or some of its tokens.
// Otherwise it returns "".
func (u *Unblock) describeLeft(found *reasons) string {
	lift := func(flag, value string) string {
		command := u.withFlags(commandText("weir unblock").with("account", u.Account).with(flag, value))
		return "; to lift that: " + printable(string(command)) + "\n"
	}
	if u.Hash != "" && slices.ContainsFunc(found.Verdict.Refusals, isByBlock) {
		return " itself, but another block refuses its requests, such as that of its account\n"
	}
	if !slices.Contains(u.kinds(), policy.CredentialBearer) {
		return ""
	}
	var applications string
	for _, b := range found.Blocks {
		switch {
		case b.Credential != policy.CredentialBearer:
		case u.Application != "" && b.Application == "":
			return " itself, but all bearer tokens of the account are" + lift("credential", b.Credential)
		case u.Application == "" && b.Application != "":
			applications += "The application " + printable(b.Application) + " stays blocked until " + endOf(b.Block) +
				lift("application", b.Application)
		}
	}
	if applications == "" {
		return ""
	}
	return " as a whole\n" + applications
}

func isByBlock(r customers.Refusal) bool { return r.Reason == limiter.ReasonBlocked }

func (u *Unblock) unblockParam(stdout io.Writer) error {
	ref, err := paramRef(u.Param, &u.Caller, &u.Credential)
	if err != nil {
		return err
	}
	var found adminapi.Unblocked
	line, err := u.ask(u.sign("/v1/unblock", withReason(nil, u.Reason)), ref, &found)
	if err != nil {
		return u.withOutcomeHint(err, whyCommand(&u.Caller, u.Param))
	}
	text := u.describe(found.Was, &search{Param: ref.Params})
	if found.Was {
		text += warningsOf(found.Written)
	}
	return u.print(stdout, printable(u.Param.subject().String())+text, line)
}

func describeUnreached(members int) string {
	if members == 0 {
		return ""
	}
	return fmt.Sprintf("Members that do not know it yet: %d. They learn it as soon as they are reachable\n", members)
}

// loginName returns the name of the person at the terminal, or "" if the machine does not know it.
func loginName() string {
	if name := os.Getenv("SUDO_USER"); name != "" {
		return name
	}
	account, err := user.Current()
	if err != nil { // usual in a container
		return ""
	}
	return account.Username
}
