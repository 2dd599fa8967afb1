import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { Cluster } from '../../../test/fixtures/replicate/sum-cluster.ts'

const list = ['replicate', 'archive', 'list', 's3://bucket/shop', '--options']

async function moduleWith(source: string): Promise<string> {
  const file = (await Cluster.withPortsFor(1)).path('options.mjs')
  writeFileSync(file, source)
  return file
}

test('an archive command reaches S3 with the keys and the endpoint of a module', async () => {
  const signatures: unknown[] = []
  const emptyBucket = createServer((request, response) => {
    signatures.push(request.headers.authorization)
    response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>')
  })
  await once(emptyBucket.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => emptyBucket.close().closeAllConnections())

  const endpoint = `http://127.0.0.1:${(emptyBucket.address() as AddressInfo).port}`
  const file = await moduleWith(`
    const credentials = async () => ({ accessKeyId: 'role', secretAccessKey: 'secret' })
    export const options = { archive: { url: 's3://bucket/shop', endpoint: '${endpoint}', credentials } }`)

  const listed = await runCommandInProcess([...list, file])

  expect(listed).toMatchObject({ code: 0, stdout: expect.stringContaining('is empty') })
  expect(signatures[0]).toContain('Credential=role/')
})

test.each([
  { source: 'export const other = {}', problem: 'must export an object, as `options` or as its default' },
  { source: 'export const options = {}', problem: 'must export an object with the field `archive`' },
  { source: "export default { archive: { url: 's3://bucket/shop', regoin: 'eu' } }", problem: 'regoin' },
])('a wrong module is a usage error: $problem', async ({ source, problem }) => {
  const listed = await runCommandInProcess([...list, await moduleWith(source)])

  expect(listed).toMatchObject({ code: 2, stderr: expect.stringContaining(problem) })
})
