import { expect, test } from 'vitest'
import { calm, jobMachine } from '../../../../test/fixtures/replicate/timer-machines.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Tests where a subscription begins and ends. A _position_ names a point in the sequence of events, after which a
// subscription can resume. In `jobMachine`, the command `add` emits the event "added <id>".

test('a restarted member waits for a position that it has not reached, and does not deliver its history', async () => {
  await simulateReplicas({ ...calm, machine: jobMachine }, async (replicas) => {
    await replicas.replica('a').commands.add({ id: 1 })
    replicas.crash('c')
    await replicas.replica('a').commands.add({ id: 2 })
    const after = await replicas.replica('a').read((_, { position }) => position)

    // c has not seen job 2 yet. One subscription resumes after that job, and the other has no position.
    replicas.start('c')
    const member = replicas.replica('c')
    const abort = new AbortController()
    const resumed = member.subscribe({ after }).next()
    const fresh = member.subscribe({ signal: abort.signal })

    await Promise.all([member.commands.add({ id: 3 }), resumed])
    expect(await resumed).toMatchObject({ value: { event: 'added 3' } })
    expect(await fresh.next()).toMatchObject({ value: { event: 'added 3' } })

    // The signal ends a subscription that is waiting.
    const waiting = fresh.next()
    await replicas.sleep(1)
    abort.abort()
    expect((await waiting).done).toBe(true)
  })
})

test('a subscription rejects a malformed position', async () => {
  await simulateReplicas({ ...calm, machine: jobMachine }, async (replicas) => {
    expect(() => replicas.replica('c').subscribe({ after: '7' })).toThrow('must be the position')
  })
})
