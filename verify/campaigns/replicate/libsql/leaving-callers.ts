import { chooseFrom, recordCall, type EmbeddedCaller, type Program } from './caller.ts'
import { batch, shortWrite, write } from './lone-calls.ts'
import { increment, inTransaction } from './transactions.ts'

const programs: readonly Program[] = [write, write, shortWrite, batch, inTransaction(increment)]

/**
 * Several new clients write at once, and the caller of one of them leaves, as one at the URL may. Its write may be
 * waiting, running, with the leader or in flight by then, and may share a group with the others.
 */
export async function leaveAmongOthers(shared: EmbeddedCaller, id: string): Promise<void> {
  const clients = Array.from({ length: 1 + shared.choose(3) }, () => shared.newClient())
  const leaving = chooseFrom(shared, clients)

  const calls = clients.map(async (client, at) => {
    const label = { id: `${id} write ${at}`, kind: client === leaving ? 'left write' : 'write' }
    const program = chooseFrom(shared, client === leaving ? programs : [write, shortWrite])
    return recordCall({ ...shared, client }, label, program)
  })

  const leave = async (): Promise<void> => {
    await shared.sleep(shared.choose(chooseFrom(shared, [5, 30, 300])))
    leaving.abandon()
  }
  await Promise.all([...calls, leave()])

  for (const client of clients) client.releaseConnection()
}
