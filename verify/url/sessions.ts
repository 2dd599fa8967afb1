import assert from 'node:assert/strict'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { Site } from './scenario.ts'
import { commandOf, type ForeignClient } from './toolchains.ts'
import { timeLimitMs } from './waiting.ts'

/** One connection of any client, so that the scenarios with failures are written only once. */
export interface Session extends AsyncDisposable {
  /** Runs a statement, or for `BEGIN`, `COMMIT` and `ROLLBACK`, calls the client's method for that. */
  run(sql: string): Promise<void>
}

export type SessionClient = 'libsql-client' | 'serverless' | ForeignClient

export async function openSession(client: SessionClient, site: Site): Promise<Session> {
  if (client !== 'libsql-client' && client !== 'serverless') return openForeignSession(client, site)

  // The root's build does not follow this import, so it does not need the package.
  const loaded = (await import(`./packages/${client}.ts`)) as { openSession: (site: Site) => Session }
  return loaded.openSession(site)
}

/** The program reads one statement from each line. It prints the statement's number, and `ok` or the error. */
function openForeignSession(client: ForeignClient, { env }: Site): Session {
  const [program, ...args] = commandOf(client)
  const running = new Subprocess(program, [...args, 'session'], { env, waitTimeoutMs: timeLimitMs })
  let statements = 0

  return {
    async run(sql) {
      statements++
      running.child.stdin?.write(`${sql}\n`)

      const [, outcome] = await running.said(new RegExp(`^${statements}: (.*)\\n`, 'm'))
      if (outcome !== 'ok') throw new Error(outcome)
    },

    async [Symbol.asyncDispose]() {
      assert.ok(running.isRunning, `the client has crashed:\n${running.output}`)
      await running.kill()
    },
  }
}

/** Returns the statement's error as text, with its code, or undefined if it succeeds. */
export async function failureOf(session: Session, sql: string): Promise<string | undefined> {
  try {
    await session.run(sql)
    return undefined
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    return `${code} ${message}`.trim()
  }
}
