import { Malformed, Reader, Writer, type SnapshotSource } from '../core/index.ts'
import { initialLedger, type LedgerState } from './ledger.ts'

// The snapshot format of `ReplicatedLedger`: a header (version, chain, height and number of accounts), followed by the
// accounts.

const snapshotVersion = 1
const accountsPerChunk = 2000

/** Returns the chunks of a snapshot of the state as it is now. */
export function snapshotOf(state: LedgerState): SnapshotSource {
  const { chain, height } = state
  // The chunks are read later, while payments go on. A payment replaces an account's object and never changes it, so
  // this shallow copy keeps the current state.
  const accounts = Object.entries(state.accounts)
  let isHeaderWritten = false
  let nextAccount = 0

  return {
    next: () => {
      if (isHeaderWritten && nextAccount >= accounts.length) return undefined

      const out = new Writer()
      if (!isHeaderWritten) {
        out.u32(snapshotVersion)
        out.text(chain)
        out.u53(height)
        out.u32(accounts.length)
        isHeaderWritten = true
      }

      for (const [id, { balance, sequence }] of accounts.slice(nextAccount, nextAccount + accountsPerChunk)) {
        out.text(id)
        out.u53(balance)
        out.u53(sequence)
      }
      nextAccount += accountsPerChunk

      return out.written.slice()
    },
    close: () => undefined,
  }
}

/** Decodes a whole snapshot. Throws `Malformed` if the bytes are not one. */
export function readSnapshot(bytes: Uint8Array): LedgerState {
  const input = new Reader(bytes)
  const version = input.u32()
  if (version !== snapshotVersion)
    throw new Malformed(`unsupported ledger snapshot version ${version}; this release reads version ${snapshotVersion}`)

  const state = initialLedger(input.text(), {})
  state.height = input.u53()

  const accountCount = input.u32()
  for (let i = 0; i < accountCount; i++) {
    const id = input.text()
    state.accounts[id] = { balance: input.u53(), sequence: input.u53() }
  }

  input.done()
  return state
}
