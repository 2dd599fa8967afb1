/**
 * Lets the simulated threads run the program of a real one. One worker serves them all, and the run blocks for each of
 * its responses.
 *
 * @module
 */
import type { Request, Response } from '../../../../packages/synod/src/libsql/pages/threads/program.ts'
import {
  RemoteDatabase,
  type RowReceiver,
  type ThreadLink,
} from '../../../../packages/synod/src/libsql/pages/threads/remote-database.ts'
import type { WorkerThread } from '../../../../packages/synod/src/libsql/pages/threads/sql-thread.ts'
import type { Connect } from '../libsql/simulated-threads.ts'

export function connectThrough(worker: WorkerThread): Connect {
  let lastConnection = 0

  return (thread, path, options, extensions) => {
    let isTransaction = false

    const call = (request: Request, receiver?: RowReceiver): Response => {
      const response = worker.call(database, request, receiver)
      isTransaction = response.isTransaction

      // Unlike a real thread's response, a simulated one may be read after a later one.
      return {
        ...response,
        get isTransaction() {
          return isTransaction
        },
      }
    }

    const link: ThreadLink = {
      // The worker outlives a member that crashes, which must therefore still close its connections.
      get isAlive() {
        return worker.isAlive
      },
      get statement() {
        return thread.statement
      },
      // Closing changes the files, so it must not happen in the background.
      send: (request) =>
        thread.whenIdle(() =>
          request.type === 'close' ? call({ ...request, isSilent: false }) : worker.send(request),
        ),
      call: (_, request) => {
        if (request.type !== 'close') thread.checkIdle()
        return call(request)
      },
      start: async (_, request, sql, receiver) => thread.run(sql, () => call(request, receiver)),
    }

    const connection = ++lastConnection
    const database = new RemoteDatabase(link, connection)
    database.call({ type: 'open', connection, path, options, extensions })
    return database
  }
}
