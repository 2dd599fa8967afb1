import { expect, test } from 'vitest'
import { bytes, command, put, restore } from '../../test/fixtures/store/replicated-commands.ts'
import { putOf, ReplicatedStore, type Operation, type StoreContext } from './index.ts'

// Checks when a `ReplicatedStore` notifies its observers, such as the watches. `machine.apply` takes a log index, a
// batch of operations, and a context for each operation's result. `restore(machine, from)` installs a snapshot.
// An empty store is at revision 1, so the first write creates revision 2.

test('an observer is notified of a revision before the response, and of a restore', () => {
  const machine = new ReplicatedStore()
  const order: string[] = []
  machine.observe({
    changed: (revision, changes) => {
      const keys = changes.map((kv) => String.fromCharCode(...kv.key))
      order.push(`revision ${revision}: ${keys.join(' ')}`)
    },
    restored: (store) => order.push(`restored at ${store.revision}`),
  })
  const client: StoreContext = {
    applied: (result) => order.push(`answered ${result.type}`),
    readable: () => {},
    failed: () => {},
  }
  const txn: Operation = {
    type: 'txn',
    compare: [],
    success: [putOf(bytes('x'), bytes('v')), putOf(bytes('a'), bytes('v'))],
    failure: [],
  }

  machine.apply(1, command(put('k'), txn), [client, client])
  restore(machine, machine)
  machine.apply(2, command(put('l')), undefined)

  expect(order).toEqual([
    'revision 2: k',
    'answered put',
    'revision 3: x a',
    'answered txn',
    'restored at 3',
    'revision 4: l',
  ])
})

test('several observers are notified of the same changes, even after a restore', () => {
  const machine = new ReplicatedStore()
  const notifications: string[] = []
  const observer = (name: string) => ({
    changed: (revision: number) => void notifications.push(`${name} ${revision}`),
    restored: () => void notifications.push(`${name} restored`),
  })

  machine.observe(observer('watches'), observer('leases'))
  machine.apply(1, command(put('a')), undefined)
  expect(notifications.splice(0)).toEqual(['watches 2', 'leases 2'])

  restore(machine, machine)
  machine.apply(2, command(put('b')), undefined)
  expect(notifications.splice(0)).toEqual(['watches restored', 'leases restored', 'watches 3', 'leases 3'])

  machine.observe(undefined)
  machine.apply(3, command(put('c')), undefined)
  expect(notifications).toEqual([])
})
