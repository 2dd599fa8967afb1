import { recordCall, type EmbeddedCaller } from './caller.ts'
import { shortWrite, write } from './lone-calls.ts'
import { commit, inTransaction, readAndWrite } from './transactions.ts'

/**
 * Makes a common mistake: a transaction awaits a write through its client. The two wait for each other until the member
 * aborts the transaction, and the write must then fail too.
 */
export async function writeBesideOwnTransaction(shared: EmbeddedCaller, id: string): Promise<void> {
  await shared.borrowClient(async (client) => {
    const caller = { ...shared, client }
    const strayProgram = caller.choose(2) === 0 ? shortWrite : write

    const program = inTransaction(async (transaction, attempt) => {
      await readAndWrite(transaction, attempt, 'discard')
      if (transaction.closed) return commit(transaction, attempt)

      const stray = await recordCall(caller, { id: `${id} write`, kind: 'stray write' }, strayProgram)
      const guarantee = 'a rejected or rolled back transaction leaves no trace'
      caller.checks.demand(guarantee, stray.outcome !== 'committed', () => JSON.stringify(stray))

      // Without a quorum, the write can time out first. The transaction is then still free to commit.
      const hasFailedAlone = stray.reason !== 'aborted' && !transaction.closed
      return hasFailedAlone ? 'abandoned' : commit(transaction, attempt)
    })
    await recordCall(caller, { id, kind: 'stray write' }, program)
  })
}
