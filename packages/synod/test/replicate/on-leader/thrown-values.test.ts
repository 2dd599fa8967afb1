import { expect, test } from 'vitest'
import { collections, table } from '../../../src/api/index.ts'
import { present } from '../../../src/core/index.ts'
import { newestLevel, usualCommandRules } from '../../../src/machine/log/levels.ts'
import type { Operation, Outcome } from '../../../src/machine/index.ts'
import { commandWith, entryAt, standaloneMachine } from '../../fixtures/replicate/standalone-machine.ts'

/** A draft of Immer is such a proxy once its `produce` has ended. Every attempt to inspect it throws. */
function revokedProxy(): object {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return proxy
}

test.each(['leader', 'all'] as const)(
  'a command that throws a revoked proxy is rejected, with execution on %s',
  (execution) => {
    const tables = collections({ rows: table<string, number>() }, ({ rows }) => {
      rows.set('written', 1)
      throw revokedProxy()
    })
    const machine = standaloneMachine(tables)
    const outcomes: (Outcome | undefined)[] = []
    const apply = (operation: Operation): void => {
      const context = {
        applied: (outcome: Outcome | undefined) => void outcomes.push(outcome),
        failed() {},
        readable() {},
      }
      machine.apply(outcomes.length + 1, entryAt(newestLevel, operation), [context])
    }
    apply({ type: 'raise', level: newestLevel })
    apply({ type: 'upgrade', version: 1, time: 0, kind: 'collections' })
    apply({ type: 'open', member: 'a', opening: 1 })
    const command = commandWith({ text: '1', isStrict: true, time: 1 })

    if (execution === 'leader') {
      let run: Operation | undefined
      machine.speculate(
        { inFlight: [], time: 1, rules: usualCommandRules, nextSeed: () => 'seed', nextStamp: () => 2 ** 52 },
        (speculation) => {
          run = speculation.runCall(command)
        },
      )
      apply(present(run, 'the command has run'))
    }
    // After a run, this is a retry, which gets the stored outcome.
    apply(command)

    expect(outcomes.at(-1)).toMatchObject({
      type: 'thrown',
      message: 'the thrown value cannot be converted to a string',
    })
    expect(machine.state.storage.state).toMatchObject({ rows: { size: 0 } })
  },
)
