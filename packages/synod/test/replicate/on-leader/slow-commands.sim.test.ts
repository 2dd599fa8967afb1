import { expect, test } from 'vitest'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults, notesMachine, type Hooks } from '../../fixtures/replicate/notes-machine.ts'

test('a command that blocks the leader causes an election', async () => {
  const hooks: Hooks = { running: () => undefined }

  await simulateReplicas({ ...withoutFaults, machine: notesMachine(hooks) }, async (replicas) => {
    await elect(replicas, 'a')
    hooks.running = () => {
      hooks.running = () => undefined
      replicas.block(2000)
    }

    expect(await replicas.replica('b').commands.add('slow')).toBe(1)
    expect(['b', 'c'].some((member) => replicas.replica(member).leads)).toBe(true)
  })
})
