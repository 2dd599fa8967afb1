import { expect, test } from 'vitest'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults, notesMachine } from '../../fixtures/replicate/notes-machine.ts'

// With `execution: 'leader'`, a call gets a truthful outcome if its member closes or its caller aborts. In
// `notesMachine`, `add` stores a note and returns the number of notes. `elect` makes a member the leader.

test.each([
  ['the leader', { closed: 'a', members: ['a', 'b', 'c'] }],
  ['a follower', { closed: 'b', members: ['a', 'b', 'c'] }],
  ['the only member', { closed: 'a', members: ['a'] }],
])('close() on %s completes the calls in flight', async (_, { closed, members }) => {
  await simulateReplicas({ ...withoutFaults, members, machine: notesMachine() }, async (replicas) => {
    await elect(replicas, 'a')
    const member = replicas.replica(closed)
    await member.commands.add('first')

    const calls = Promise.all(['x', 'y', 'z'].map(async (note) => member.commands.add(note).catch(String)))
    await member.close()

    // Each call returns the number of notes.
    expect(await calls).toEqual([2, 3, 4])
  })
})

test.each(['a', 'b'])('an aborted call on %s is rejected only if it has not been sent', async (name) => {
  await simulateReplicas({ ...withoutFaults, machine: notesMachine() }, async (replicas) => {
    await elect(replicas, 'a')
    const { commands, queries } = replicas.replica(name)
    await commands.add('first')
    const controller = new AbortController()

    // The early call is aborted before it is sent. The late one is aborted after 1 ms, while it is in flight.
    const early = await commands.add('early', { signal: AbortSignal.abort() }).catch((error: unknown) => error)
    const late = commands.add('late', { signal: controller.signal }).catch((error: unknown) => error)
    await replicas.sleep(1)
    controller.abort()
    await replicas.sleep(1000)

    // `Rejected` promises that a command is never applied. `Unknown` leaves that open, and the late one is applied.
    expect(early).toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
    expect(await late).toMatchObject({ name: 'Unknown', detail: { code: 'aborted' } })
    expect(await queries.all()).toEqual(['first', 'late'])
  })
})
