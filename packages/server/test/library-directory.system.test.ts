import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { backupFromDirectory, createClient } from 'synod/libsql'
import { describe, expect, test } from 'vitest'
import { stoppedClusterWithThreeKeys } from './fixtures/disaster-recovery/stopped-cluster.ts'
import { runCommandInProcess } from './fixtures/processes.ts'
import { Cluster } from './fixtures/replicate/sum-cluster.ts'

// Goal: the server and the library leave each other's directories alone, and each names its own procedures.

const silent = { debug() {}, info() {}, warn() {}, error() {} }

function contentsOf(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const contentOf = (path: string): string => (statSync(path).isFile() ? readFileSync(path, 'base64') : 'folder')
  return Object.fromEntries(names.map((name) => [name, contentOf(join(directory, name))]))
}

async function libraryDirectory(): Promise<string> {
  const data = (await Cluster.withPortsFor(1)).path('data')
  const client = createClient({ data, log: silent })
  await client.execute('CREATE TABLE notes (text)')
  await client.close()
  return data
}

describe("the library's directory", () => {
  test.each([
    ['snapshot', 'save', 'DATA.db'],
    ['snapshot', 'restore', 'DATA.db'],
    ['start', '--force-new-cluster'],
    ['start', '--name=a'],
    ['cluster', 'dev'],
  ])('is refused by synod %s %s', async (...words) => {
    const data = await libraryDirectory()
    const before = contentsOf(data)

    const ended = await runCommandInProcess([...words.map((word) => word.replace('DATA', data)), '--data-dir', data])

    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('backupFromDirectory') })
    expect(contentsOf(data)).toEqual(before)
  })

  test('is recognized without a marker, as after a restore', async () => {
    const data = await libraryDirectory()
    rmSync(join(data, 'kind-libsql-pages'))

    const ended = await runCommandInProcess(['snapshot', 'save', `${data}.db`, '--data-dir', data])

    expect(ended.stderr).toContain('belongs to an application')
  })

  test("leads to the library's manual if it is damaged", async () => {
    const data = await libraryDirectory()
    for (const name of readdirSync(data)) if (name.startsWith('journal-')) truncateSync(join(data, name), 7)

    const client = createClient({ data, log: silent })

    await expect(client.execute('SELECT 1')).rejects.toThrow('docs/replicate/troubleshooting.md')
    await client.close()
  })
})

test("the server's directory is refused by the library", async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const data = cluster.member(1).directory
  const before = contentsOf(data)

  const client = createClient({ data, log: silent })

  await expect(client.execute('SELECT 1')).rejects.toThrow("belongs to Synod's key-value server")
  await expect(backupFromDirectory({ data }, `${data}.backup`)).rejects.toThrow('synod snapshot save')
  await client.close()
  expect(contentsOf(data)).toEqual(before)
})
