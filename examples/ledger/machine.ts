import { collections, table } from 'synod'
import { z } from 'zod'

const initialBalance = 100

const tables = {
  /** An account without a row has the initial balance. */
  balances: table<string, number>(),
  /** The transfers that were made. The key is the signer and the ID that it has chosen. */
  transfers: table<[string, string], null>(),
}

/** `owners` has the public key of each account's owner, in PEM format. It must be the same on all members. */
export function createLedger(owners: Readonly<Record<string, string>>) {
  const account = z.enum(Object.keys(owners))

  return collections(tables, {
    // Every member validates a signed command, so a faulty one cannot get a negative amount past this schema.
    inputs: {
      transfer: z.strictObject({ id: z.string().max(64), from: account, to: account, amount: z.int().positive() }),
      balance: account,
    },

    commands: {
      transfer({ balances, transfers }, { id, from, to, amount }, { signer }) {
        // An unsigned command, which any one member can make up, is rejected as soon as it reads `signer`.
        const owner = owners[from]
        if (owner === undefined || signer !== owner) throw new Error(`only ${from} may spend from this account`)

        // This replaces an idempotency key. Nobody else can use up the signer's IDs, or make them expire.
        if (transfers.has([signer, id])) return 'repeated'

        const available = balances.get(from) ?? initialBalance
        if (available < amount) throw new Error(`${from} has only ${available}`)

        balances.set(from, available - amount)
        balances.set(to, (balances.get(to) ?? initialBalance) + amount)
        transfers.set([signer, id], null)
        return 'transferred'
      },
    },

    queries: {
      balance: ({ balances }, name) => balances.get(name) ?? initialBalance,
    },
  })
}

export type Ledger = ReturnType<typeof createLedger>
