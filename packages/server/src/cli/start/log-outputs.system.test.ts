import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { checkLogOutputs } from './log-outputs.ts'
import { createLogger } from './logging.ts'

// The log reaches each file in `--log-outputs`, and has etcd's format if the member runs as `synod etcd`.

test("the log has etcd's fields, and is appended to every file once", async () => {
  using folder = temporaryFolder()
  const first = join(folder.path, '1')
  const second = join(folder.path, '2')

  const json = createLogger('info', 'json', { outputs: `${first},${second},${first}`, asEtcd: true })
  json.warn('late', { by: 2 })
  const onlyLine = /^\{"level":"warn","ts":"\d{4}-[^"]+Z","caller":"synod","pid":\d+,"by":2,"msg":"late"\}\n$/
  for (const file of [first, second]) await expect.poll(() => readFileSync(file, 'utf8')).toMatch(onlyLine)

  // A later logger keeps the JSON line, and appends its own: the time of day, the level and the message.
  createLogger('info', 'text', { outputs: first, asEtcd: true }).info('again')
  await expect.poll(() => readFileSync(first, 'utf8')).toMatch(/"late"\}\n[\d:.]+ info {2}again\n$/)
})

test('a log file that cannot be opened is reported', () => {
  using folder = temporaryFolder()
  const notAFolder = join(folder.path, 'file')
  writeFileSync(notAFolder, '')

  expect(() => checkLogOutputs(join(notAFolder, 'log'))).toThrow(/^--log-outputs .* cannot be opened/)
})
