import assert from 'node:assert/strict'
import { Subprocess } from '../../../scripts/subprocess.ts'
import type { Scenario } from '../scenario.ts'
import { commandOf, type ForeignClient } from '../toolchains.ts'
import { timeLimitMs } from '../waiting.ts'

/** Runs the everyday steps in ../python or ../go. The program prints each step's title, a tab, and `ok` or the error. */
export function foreignSteps(client: ForeignClient): Scenario {
  return async (site, check) => {
    // Django's steps include its migrations.
    const token = client === 'django' ? site.cluster.migrationToken : site.authToken
    const env = { ...site.env, DATABASE_TOKEN: token }

    const [program, ...args] = commandOf(client)
    await using running = new Subprocess(program, [...args, 'steps'], { env, waitTimeoutMs: timeLimitMs })
    await running.succeeded()

    for (const line of running.stdout.trim().split('\n')) {
      const [title = '', outcome = 'it has printed no outcome'] = line.split('\t')
      await check(title, async () => assert.ok(outcome === 'ok', outcome))
    }
  }
}
