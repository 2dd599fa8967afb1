import { expect, test } from 'vitest'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../../core/index.ts'
import { collections, table, type AnyMachine } from '../../machine/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { libsqlMachine } from '../../libsql/machine.ts'
import type { LocalMember } from '../base/local-member.ts'
import { Signals } from '../base/signals.ts'
import { Hints } from './hints.ts'

// A member whose state differs from its peers' has _diverged_, and its error message suggests remedies. One is the
// option `execution: 'leader'`: only the leader runs a command and the others copy its writes, so the command need not
// be deterministic.

const schema = { rows: table() }
const commands = { add: () => 0 }

/** Returns what a member with this machine appends to its report of a divergence. */
function hintFor(machine: AnyMachine<unknown, never, unknown, unknown, unknown>, { isByzantine = false } = {}): string {
  const { state } = standaloneMachine(machine)
  const member = { self: 'a', status: { membership: simpleMembership(['a']) } } as LocalMember

  return new Hints({
    member,
    machine: state,
    code: state.code,
    runtime: '',
    signals: new Signals(),
    isByzantine,
  }).text()
}

// The option needs a machine with declared commands and a mutable state.
test('a divergence suggests only the option if the machine has all that it needs', () => {
  expect(hintFor(collections(schema, { commands }))).toContain("deployment, set `execution: 'leader'`")
})

test('the hint also says how to rewrite a machine that cannot have the option', () => {
  const rewrite = "declare `commands` with `collections` or `sqlite`, and set `execution: 'leader'`"
  const withApplyInsteadOfCommands = collections(schema, () => 0)
  const withImmutableState = versioned({ initial: () => 0, commands })

  expect(hintFor(withApplyInsteadOfCommands)).toContain(rewrite)
  expect(hintFor(withImmutableState)).toContain(rewrite)
})

test('the option is not suggested if it is set, or with PBFT', () => {
  expect(hintFor(collections(schema, { commands, execution: 'leader' }))).not.toContain('execution')
  expect(hintFor(collections(schema, { commands }), { isByzantine: true })).not.toContain('execution')
})

test('synod/libsql gets advice about what it has, and none about commands', () => {
  const hint = hintFor(libsqlMachine())

  expect(hint).toContain('the same versions of Synod and Node.js')
  expect(hint).not.toMatch(/execution|commands/)
})
