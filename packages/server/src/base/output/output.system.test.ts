import { existsSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from '../../../test/fixtures/processes.ts'

// Goal: a member reopens its log on request, and the reader of its standard output cannot stall it. Method: member
// processes, whose standard output is a socket.

/** A path that does not exist yet, in a folder that is removed when the test ends. */
function newPath(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return join(folder.path, 'new')
}

/** Starts `synod start` as a process, and waits until it serves. `member.said` waits for a pattern in its output. */
async function startMember(...flags: string[]): Promise<{ member: Running; port: number }> {
  const port = await freePorts(2)
  const urls = [
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--initial-cluster=default=http://127.0.0.1:${port + 1}`,
  ]
  const member = synod(['start', `--data-dir=${newPath()}`, ...urls, ...flags])
  onTestFinished(async () => {
    member.child.stdout?.resume()
    await member.kill()
  })
  await member.said(/elected leader/)
  await member.said(/serves clients/)
  return { member, port }
}

test('SIGUSR1 reopens the log file, and starts no debugger', async () => {
  const path = newPath()
  const { member } = await startMember(`--log-outputs=stderr,${path}`)

  renameSync(path, `${path}.1`)
  member.signal('SIGUSR1')
  await expect.poll(() => existsSync(path)).toBe(true)

  member.signal('SIGTERM')
  expect(await member.ended()).toMatchObject({ code: 0, stderr: expect.not.stringMatching(/debugger|inspector/i) })
  expect(readFileSync(path, 'utf8')).toContain('"stopped"')
})

test('both logs share standard output, and the member serves and stops while nobody reads it', async () => {
  const { member, port } = await startMember('--log-outputs=stdout,stderr', '--audit-log-file=/dev/stdout')
  // The puts of one transaction. Their long keys make a large audit record.
  const success = Array.from({ length: 128 }, (_, i) => ({ requestPut: { key: btoa(String(i).padEnd(1000)) } }))

  /**
   * Stops reading standard output, fills it with the audit records of ten transactions, and checks that the member
   * still serves. A compaction at `revision` then gives the other log a line, which also goes to standard error.
   */
  const stall = async (revision: number): Promise<void> => {
    member.child.stdout?.pause()
    for (let i = 0; i < 10; i++)
      expect((await askHttp(port, 'POST', '/v3/kv/txn', JSON.stringify({ success }))).status).toBe(200)
    await askHttp(port, 'POST', '/v3/kv/compaction', JSON.stringify({ revision }))
    await member.said(new RegExp(`history before revision ${revision}`))
  }

  // When reading resumes, the lines of both logs are whole and complete.
  await stall(2)
  member.child.stdout?.resume()
  const auditRecordOfCompaction = /KV\/Compact","upTo":2,"outcome/
  await member.said(auditRecordOfCompaction)
  const completeLines = member.stdout.split('\n').slice(0, -1)
  const records = completeLines.map((line) => JSON.parse(line) as object)
  const auditedTransactions = records.filter((record) => 'outcome' in record && 'operations' in record)
  expect(auditedTransactions).toHaveLength(10)

  // The member stops although nobody reads, and says that records are lost.
  await stall(3)
  member.signal('SIGTERM')
  expect(await member.ended()).toMatchObject({ code: 0, stderr: expect.stringContaining('/dev/stdout are lost') })
})
