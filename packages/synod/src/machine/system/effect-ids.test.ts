import { expect, test } from 'vitest'
import { TextMachine } from '../../../test/fixtures/replicate/text-machine.ts'
import { HeadRecords } from '../snapshots/head-records.ts'

// An _effect_ is an action outside the cluster that a command requests, and each has a numeric ID. A restore from a
// backup loses the newest effects, whose IDs must not be used again. So each restore begins a new _lineage_, and the
// first `inputs` operation that names the lineage makes the IDs jump to 1000 times its time in milliseconds.
//
// A `TextMachine` holds a replicated state. `perform` applies an operation to it, and `run({ effect })` applies a
// command that requests an effect.

test('effect IDs jump once in each lineage, and the effects from before and after the jump are saved', () => {
  const tester = new TextMachine()
  const enterLineage = (lineage: string, time: number) => tester.perform({ type: 'inputs', time, seed: '', lineage })
  tester.run({ effect: 'pending' })

  const restoreTime = 2e12
  enterLineage('restored', restoreTime)
  tester.run({ effect: 'first' })

  // The IDs do not jump again for the same lineage, even after the state was reloaded from a snapshot.
  tester.install(tester.snapshot())
  const laterTime = 3e12
  enterLineage('restored', laterTime)
  tester.run({ effect: 'second' })

  // A storage with its own files saves each pending effect as a record with the name `effect:ID`.
  const recordNames = [...new HeadRecords().changes(tester.machine.state).keys()]
  const effectRecords = recordNames.filter((name) => name.startsWith('effect:'))
  const jumpedId = 1000 * restoreTime
  expect(effectRecords).toEqual(['effect:1', `effect:${jumpedId + 1}`, `effect:${jumpedId + 2}`])
})
