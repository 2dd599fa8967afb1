import { describe, expect, test } from 'vitest'
import { Writer } from 'synod/internal/core'
import type { Command } from 'synod/internal/core'
import { appendOperation, encodeOperation, putOf } from 'synod/internal/store'
import type { Operation } from 'synod/internal/store'
import { mayLackUsersChange } from './restored-permissions.ts'

// After a restart, a member trusts the permissions in its store only if they cannot lack a change that it has
// acknowledged. An "undecided" command is in the member's log, but is not known to be committed.
// `mayLackUsersChange(isRepairing, undecidedCommands)` returns true if the permissions cannot be trusted.

const put = putOf(Buffer.from('k'), Buffer.from('v'))

/** A log command with these operations. */
function commandOf(...operations: Operation[]): Command {
  const command = new Writer()
  for (const operation of operations) {
    const out = new Writer()
    encodeOperation(out, operation)
    appendOperation(command, out.written)
  }
  return { origin: 'a', sequence: 1, checksum: 0, bytes: command.written }
}

describe('the restored permissions', () => {
  const isRepairing = false

  test('are trusted if the undecided commands only change keys', () => {
    expect(mayLackUsersChange(isRepairing, [commandOf(put, put)])).toBe(false)
  })

  test('are not trusted if an undecided command changes the users', () => {
    const operation = { type: 'users', change: { type: 'userDelete', name: 'alice' } } as const
    // The same change, wrapped in an operation that names the user who has asked for it.
    const asRoot = { type: 'caller', user: 'root', revision: 1, operation } as const

    expect(mayLackUsersChange(isRepairing, [commandOf(put), commandOf(put, operation)])).toBe(true)
    expect(mayLackUsersChange(isRepairing, [commandOf(asRoot)])).toBe(true)
  })

  test('are not trusted during a repair, when records may be lost', () => {
    const duringRepair = true
    expect(mayLackUsersChange(duringRepair, [])).toBe(true)
  })
})
