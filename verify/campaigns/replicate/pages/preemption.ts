import { nodeSqlite } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import type { Host } from './host.ts'
import { replace } from './replace.ts'
import { oneIn } from './trial.ts'

/**
 * A real thread does not wait until its member has ended a step. So a simulated one may finish in the middle of that,
 * just before the member runs SQL of its own or renames or removes a file. Returns a function that ends this.
 */
export function preemptMembers(hosts: readonly Host[]): () => void {
  // Names change rarely, and decide which files a thread's connection has when it closes.
  for (const host of hosts) host.volume.beforeNameChange = () => host.hurryThreads()

  const { prototype } = nodeSqlite().DatabaseSync
  const exec = Reflect.get(prototype, 'exec')

  return replace(prototype, {
    exec(this: typeof prototype, sql: string): void {
      const host = hosts.find(
        ({ hasStatementOnThread, member }) => hasStatementOnThread && member.path === this.location(),
      )
      if (host !== undefined && oneIn(host.trial, 3)) host.hurryThreads()

      exec.call(this, sql)
    },
  })
}
