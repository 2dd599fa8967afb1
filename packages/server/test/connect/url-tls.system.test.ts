import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { createClient, type Config } from 'synod/libsql'
import { expect, onTestFinished, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { TestAuthority } from '../fixtures/certificates.ts'
import { newFolder } from '../fixtures/connect/certificate-holder.ts'
import { freePorts } from '../fixtures/ports.ts'

// Goal: the option `http` of synod/libsql works with TLS. Method: real members, whose URLs have another CA than they.

const log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

function open(config: Config): ReturnType<typeof createClient> {
  const client = createClient({ log, create: today(), ...config })
  onTestFinished(async () => client.close())
  return client
}

/** Writes a new certificate for the URL, and returns the option that names its files. */
function issueInto(folder: string, authority: TestAuthority): { certFile: string; keyFile: string } {
  const files = { certFile: join(folder, 'url.crt'), keyFile: join(folder, 'url.key') }
  const { certificate, key } = authority.issue({ purposes: ['server'] })
  writeFileSync(files.certFile, certificate)
  writeFileSync(files.keyFile, key)
  return files
}

/** Returns the response's baton, and the type of its one result. */
async function post(port: number, { pem }: TestAuthority, sql: string, baton?: string): Promise<[string, string]> {
  const body = JSON.stringify({ baton, requests: [{ type: 'execute', stmt: { sql } }] })
  const options = { host: '127.0.0.1', port, path: '/v2/pipeline', method: 'POST', ca: pem, agent: false }
  const [response] = await once(httpsRequest(options).end(body), 'response')

  const answer = (await json(response as IncomingMessage)) as { baton: string; results: [{ type: string }] }
  return [answer.baton, answer.results[0].type]
}

test('a transaction continues through another member, if the members have certificates', async () => {
  const membersAuthority = new TestAuthority()
  const urlAuthority = new TestAuthority()
  const tlsFiles = issueInto(newFolder(), urlAuthority)
  const port = await freePorts(4)
  const members = { a: `127.0.0.1:${port + 2}`, b: `127.0.0.1:${port + 3}` }
  const clients = ['a', 'b'].map((node, at) => {
    const { certificate: cert, key } = membersAuthority.issue({ members: [node] })
    const http = { listen: `127.0.0.1:${port + at}`, tlsFiles }
    return open({ node, members, data: newFolder(), tls: { cert, key, ca: membersAuthority.pem }, http })
  })
  await Promise.all(clients.map((client) => client.execute('SELECT 1')))

  const [begun] = await post(port, urlAuthority, 'BEGIN')
  const [created] = await post(port + 1, urlAuthority, 'CREATE TABLE t (v)', begun)
  const [, type] = await post(port + 1, urlAuthority, 'COMMIT', created)

  expect([type, (await clients[1]?.execute('SELECT * FROM t'))?.columns]).toEqual(['ok', ['v']])
})

test('a renewed certificate takes effect without a restart', async () => {
  const folder = newFolder()
  const port = await freePorts(1)
  const http = { listen: `127.0.0.1:${port}`, tlsFiles: issueInto(folder, new TestAuthority()) }
  await open({ data: newFolder(), http }).member
  const renewing = new TestAuthority()

  issueInto(folder, renewing)

  await expect.poll(() => post(port, renewing, 'SELECT 1'), { timeout: 15_000 }).toContain('ok')
})

test("a key that is not the certificate's fails the start", async () => {
  const authority = new TestAuthority()
  const tlsFiles = { ...issueInto(newFolder(), authority), keyFile: issueInto(newFolder(), authority).keyFile }

  const client = open({ data: newFolder(), http: { listen: `127.0.0.1:${await freePorts(1)}`, tlsFiles } })

  await expect(client.execute('SELECT 1')).rejects.toThrow('must be a certificate and its key')
})
