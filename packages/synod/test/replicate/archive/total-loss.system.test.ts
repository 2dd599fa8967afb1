import { rmSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Subprocess } from '../../../../../scripts/subprocess.ts'
import { hasGarage, startGarage } from '../../../../../verify/garage.ts'
import type { Config } from '../../../src/api/libsql.ts'
import { listLineages } from '../../../src/replicate/archive/reading.ts'
import { surveyLineage } from '../../../src/replicate/archive/restore/survey.ts'
import { openStore } from '../../../src/replicate/archive/stores/open-store.ts'
import { today } from '../../../src/runtime/creation-consent.ts'
import { clusterOf, open, runScript } from '../../fixtures/libsql/members.ts'

// @module-tag slow
// Its quicker twin is verify/campaigns/replicate/libsql/transitions/campaign.sim.test.ts.

// Goal: a cluster that has lost all its disks comes back from S3, with every write up to some point and none after it.
// Method: three processes number their own inserts. They are killed while they write, and their members
// restart without their data.

const timeouts = { electionTimeout: 1000, timeout: 120_000 }
const patiently = { timeout: 120_000, interval: 500 }

const writeUntilKilled = `
  const setup = (own) => own.execute('CREATE TABLE IF NOT EXISTS writes (node TEXT, number INTEGER)')
  const client = createClient({ ...config, setup })
  for (let number = 1; ; number++) {
    await client.execute('INSERT INTO writes VALUES (?, ?)', [config.node, number])
    console.log(number)
    await new Promise((resolve) => setTimeout(resolve, 200))
  }`

/** Restores a member from the archive, and returns all writes in their order. */
async function restoredWrites(config: Config, url: string): Promise<{ node: unknown; number: unknown }[]> {
  const client = open({ ...config, ...timeouts, archive: { url, restore: true } })
  const { rows } = await client.execute('SELECT node, number FROM writes ORDER BY rowid')
  return rows.map(({ node, number }) => ({ node, number }))
}

function acknowledgedBy(writer: Subprocess): number {
  return writer.stdout.split('\n').length - 1
}

/** Returns the latest time to which the archive can be restored, or 0. */
async function restorableUntil(url: string): Promise<number> {
  const store = await openStore(url)
  const [lineage] = await listLineages(store)
  if (lineage === undefined) return 0

  const { ranges } = await surveyLineage(store, lineage, {})
  return ranges.at(-1)?.to.time ?? 0
}

test.runIf(hasGarage)(
  'three members that are killed and wiped come back from Garage',
  { timeout: 300_000 },
  async () => {
    const garage = await startGarage()
    onTestFinished(async () => garage[Symbol.asyncDispose]())
    for (const [name, value] of Object.entries(garage.environment)) vi.stubEnv(name, value)
    onTestFinished(() => void vi.unstubAllEnvs())

    const url = `s3://${garage.bucket}/shop`
    const configs = Object.values(await clusterOf('a', 'b', 'c'))
    const writers = configs.map((config) =>
      runScript({ ...config, ...timeouts, archive: { url }, create: today() }, writeUntilKilled),
    )

    // The writes that must survive come after the first snapshot, so that the restore needs the log too.
    await Promise.all(writers.map(async (writer) => writer.said(/^1$/m)))
    await expect.poll(async () => restorableUntil(url), patiently).toBeGreaterThan(0)
    await Promise.all(writers.map(async (writer) => writer.said(new RegExp(`^${acknowledgedBy(writer) + 2}$`, 'm'))))
    const mustSurvive = writers.map(acknowledgedBy)
    const acknowledgedAt = Date.now()
    await expect.poll(async () => restorableUntil(url), patiently).toBeGreaterThan(acknowledgedAt)

    await Promise.all(writers.map(async (writer) => writer.kill()))
    for (const { data } of configs) rmSync(data, { recursive: true })
    const [restored = [], ...atOthers] = await Promise.all(configs.map(async (config) => restoredWrites(config, url)))

    expect(atOthers).toEqual([restored, restored])
    for (const [at, writer] of writers.entries()) {
      const numbers = restored.filter(({ node }) => node === configs[at]?.node).map(({ number }) => number)
      expect(numbers).toEqual(numbers.map((_, index) => index + 1))
      expect(numbers.length).toBeGreaterThanOrEqual(mustSurvive[at] ?? Infinity)

      // One more insert may have been committed without being acknowledged.
      expect(numbers.length).toBeLessThanOrEqual(acknowledgedBy(writer) + 1)
    }
  },
)
