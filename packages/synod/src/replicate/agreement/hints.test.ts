import { expect, test } from 'vitest'
import { standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../../core/index.ts'
import { collections, table, type AnyMachine } from '../../machine/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { libsqlMachine } from '../../libsql/storage/machine.ts'
import type { LocalMember } from '../base/local-member.ts'
import { Signals } from '../base/signals.ts'
import { Hints } from './hints.ts'

// A member whose state differs from its peers' has _diverged_, and its error message suggests remedies. One is to run
// commands on the leader: the others then copy its writes, so a command need not be deterministic.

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

test('a divergence suggests what keeps the commands from running on the leader', () => {
  expect(hintFor(collections(schema, { commands, execution: 'all' }))).toContain("remove `execution: 'all'`")
  // A standalone machine is at level 0.
  expect(hintFor(collections(schema, { commands }))).toContain('finalize the Synod upgrade')
})

test('the hint also says how to rewrite a machine that cannot run on the leader', () => {
  const rewrite = 'declare `commands` with `collections` or `sqlite`'
  const withApplyInsteadOfCommands = collections(schema, () => 0)
  const withImmutableState = versioned({ initial: () => 0, commands })

  expect(hintFor(withApplyInsteadOfCommands)).toContain(rewrite)
  expect(hintFor(withImmutableState)).toContain(rewrite)
})

test("the leader is not suggested with `execution: 'leader'`, or with PBFT", () => {
  expect(hintFor(collections(schema, { commands, execution: 'leader' }))).not.toContain('any library')
  expect(hintFor(collections(schema, { commands }), { isByzantine: true })).not.toContain('any library')
})

test('synod/libsql gets advice about what it has, and none about commands', () => {
  const hint = hintFor(libsqlMachine())

  expect(hint).toContain('no other program has written to state.sqlite')
  expect(hint).not.toMatch(/execution|commands/)
})
