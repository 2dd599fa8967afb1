import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { fileWith, temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'
import { main, run, runCommandInProcess, Running } from '../../../test/fixtures/processes.ts'
import { linearizableFile, staleReadFile } from '../../../test/fixtures/study/recorded-histories.ts'

// `synod check` rejects invalid arguments and input with exit code 2, and never passes control characters from a file
// on to the terminal. `run` and `Running` start the command as a new process.

test.each([
  { args: ['no-such-file'], message: /no-such-file cannot be read: ENOENT/ },
  {
    args: [import.meta.filename],
    message: /check-input\.system\.test\.ts: line 1: expected a history: our own JSON lines/,
  },
  {
    args: [linearizableFile, '--model', 'bank'],
    message: /the model 'bank' is unknown: expected register, cas-register/,
  },
  { args: [linearizableFile, '--model', 'queue'], message: /event 1: expected an operation of 'queue'/ },
  { args: [linearizableFile, '--timeout', '0'], message: /--timeout.* from 1 to/ },
  {
    args: [staleReadFile, '--html', '/dev/null/page.html'],
    message: /page\.html cannot be written: \/dev\/null is not a directory/,
  },
  { args: [staleReadFile, '--html', '/no/such/page.html'], message: /page\.html cannot be written: ENOENT/ },
  { args: [staleReadFile, '--html', '/tmp'], message: /\/tmp cannot be written: \/tmp is a directory/ },
  { args: [staleReadFile, '--html', staleReadFile], message: /is the history itself/ },
  { args: [], message: /missing required argument 'file'/ },
])('the invalid arguments $args exit with 2', async ({ args, message }) => {
  const { code, stdout, stderr } = await runCommandInProcess(['check', ...args])

  expect(stderr).toMatch(message)
  // The search did not start.
  expect(stdout).toBe('')
  expect(code).toBe(2)
})

test.runIf(existsSync('/dev/zero'))('endless input from a device exits with 2', async () => {
  const { code, stderr } = await runCommandInProcess(['check', '/dev/zero'])

  expect(stderr).toMatch(/more than 256 MB, and no more is read\. .* a shorter run or fewer keys/)
  expect(code).toBe(2)
})

test.runIf(existsSync('/dev/zero'))('endless standard input exits with 2', async () => {
  const piped = new Running('sh', ['-c', `exec '${process.execPath}' '${main}' check - < /dev/zero`])
  const { code, stdout, stderr } = await piped.ended()
  expect(stderr).toMatch(/^synod: standard input has more than 256 MB[^\n]*\n$/)
  expect(stdout).toBe('')
  expect(code).toBe(2)
})

/** The header line of a history whose name has an escape sequence and a line break. */
const headerWithControlCharacters = '{"synod":"history","version":1,"model":"register","name":"a\\u001b[2J\\nb"}\n'

test('a history without events gets no verdict', async () => {
  const path = fileWith('empty.jsonl', `${readFileSync(linearizableFile, 'utf8')}${headerWithControlCharacters}`)

  const { code, stdout, stderr } = await runCommandInProcess(['check', path])

  expect(stderr).toContain(String.raw`a\u001b[2J\u000ab: there is nothing to check`)
  expect(stdout).toBe('')
  expect(code).toBe(2)
})

test('the name of a history is escaped', async () => {
  const history = `${headerWithControlCharacters}{"type":"invoke","time":1,"client":"a","operation":{"type":"read"}}\n`
  // The file has two histories, because only then is each printed with its name.
  const path = fileWith('named.jsonl', history.repeat(2))

  const { stdout } = await runCommandInProcess(['check', path])

  expect(stdout).toContain(String.raw`✓ a\u001b[2J\u000ab (model: register)`)
})

test('a binary file is reported without sending control characters to the terminal', async () => {
  // 7 and 128 are coprime, so every ASCII character occurs, including all control characters.
  const bytes = Uint8Array.from({ length: 2000 }, (_, i) => (i * 7) % 128)
  const path = fileWith('binary', bytes)

  const { code, stderr } = await runCommandInProcess(['check', path])

  expect(code).toBe(2)
  // `\p{Cc}` matches a control character.
  expect(stderr).toMatch(/^synod: .*binary: line 1: expected a history.*found [^\p{Cc}]+\n$/u)
  expect(stderr.length).toBeLessThan(1500)
})

test('invalid UTF-8 is rejected, because two values could otherwise decode to the same one', async () => {
  const lines = [
    '{"synod":"history","version":1,"model":"register"}',
    '{"type":"invoke","time":0,"client":"a","operation":{"type":"write","value":"ä"}}',
    '{"type":"ok","time":1,"client":"a","result":null}',
    '{"type":"invoke","time":2,"client":"a","operation":{"type":"read"}}',
    '{"type":"ok","time":3,"client":"a","result":"ö"}',
  ]
  const path = temporaryPath('history.jsonl')

  // As UTF-8, the two values differ.
  writeFileSync(path, lines.join('\n'))
  expect((await runCommandInProcess(['check', path])).code).toBe(1)

  // As Latin-1, both are invalid UTF-8.
  writeFileSync(path, lines.join('\n'), 'latin1')
  const { code, stderr } = await runCommandInProcess(['check', path])
  const offset = lines.join('\n').indexOf('ä')
  expect(stderr).toContain(`history.jsonl: line 2: expected UTF-8, found the byte 0xe4 at offset ${offset} of the file`)
  expect(code).toBe(2)

  const piped = await run(['check', '-'], { stdin: readFileSync(path) })
  expect(piped).toMatchObject({ code: 2, stderr: expect.stringContaining('standard input: line 2: expected UTF-8') })
})
