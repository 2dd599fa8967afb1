import { expect, test } from 'vitest'
import type { Machine } from '../../machine/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: the simulation finds the bugs in a user's state machine. Method: machines with one bug each.

const counter = {
  initial: () => ({ hits: 0 }),
  apply: (state: { hits: number }, command: { add: number }) => ({ hits: state.hits + command.add }),
}

/** State outside the machine, which makes an `apply` that uses it nondeterministic. */
let calls = 0

/** A machine that should append each command, a number, to its list. */
type ListMachine = Machine<{ list: number[] }, number, { list: number[] }>
const initial = (): { list: number[] } => ({ list: [] })

// The only command is the number 5, which the error messages quote as "the command 5".
test.each<[string, ListMachine, RegExp]>([
  [
    'is not deterministic',
    { initial, apply: ({ list }) => ({ list: [...list, ++calls] }) },
    /`apply` is not deterministic at the command 5/,
  ],
  [
    'changes its state in place',
    {
      initial,
      apply: (state, command) => {
        // The simulation freezes the state, so this throws.
        state.list.push(command)
        return state
      },
    },
    /`apply` has thrown at the command 5: .*not extensible/,
  ],
  [
    'restores another state than it saved',
    {
      initial,
      apply: ({ list }, command) => ({ list: [...list, command] }),
      snapshot: ({ list }) => list,
      restore: () => ({ list: [] }),
    },
    /`restore` gives another state at the command 5/,
  ],
])('a machine that %s is reported at its first command', async (_, machine, message) => {
  const run = simulateReplicas({ machine, seeds: 1 }, async (replicas) => {
    await replicas.replica().propose(5)
  })

  await expect(run).rejects.toThrow(message)
})

test('the error of a simulation has the line at which `apply` threw', async () => {
  // The state has no method `add`, so this throws a TypeError.
  const apply = function misspelled(state: { hits: number }): { hits: number } {
    return (state as never as { add: () => { hits: number } }).add()
  }

  const run = simulateReplicas({ machine: { initial: () => ({ hits: 0 }), apply }, seeds: 1 }, async (replicas) => {
    await replicas.replica().propose(5)
  })
  const error: Error = await run.then(
    () => new Error('nothing was found'),
    (thrown) => thrown,
  )

  // The simulation's error wraps that of the run, which wraps the one from `apply`.
  const runError = error.cause as Error
  const applyError = runError.cause as Error
  expect(applyError.stack).toContain('misspelled')
})

// Goal: pitfall G9 is detected if only one member's code is wrong, which repeating a command cannot reveal. Method: the
// third member has a different `apply`.
test('pitfall G9: the member whose state differs from the majority stops, and says where', async () => {
  let startedMembers = 0
  const options = {
    // The simulation reads this option once for each member that it starts.
    get machine() {
      const extra = ++startedMembers === 3 ? 1 : 0
      return { ...counter, apply: (state: { hits: number }) => ({ hits: state.hits + 1 + extra }) }
    },
    disturbances: false,
    seeds: 1,
  }

  const run = simulateReplicas(options, async (replicas) => {
    for (let i = 0; i < 50; i++) {
      await replicas.replica('a').propose({ add: 1 })
      await replicas.sleep(20)
    }
  })

  await expect(run).rejects.toThrow(/^c has stopped: its state at index \d+ differs from the majority’s/)
})
