import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import { folderWith } from '../../../test/fixtures/etcd-files.ts'
import { AuditFile } from '../../observe/request-log/audit-file.ts'
import { createLogger } from './logging.ts'
import { readableLine } from './readable-line.ts'

// Goal: text that a peer or a client supplies cannot forge log lines, control the terminal, or flood the log.

test('untrusted text can neither start a log line nor control the terminal', () => {
  // A line break with a forged log line, and the escape sequence that sets a terminal's title.
  const from = 'x\n10:00:00.000 error forged\u001b]0;title\u0007'

  const warnLevel = 40
  const line = readableLine(JSON.stringify({ level: warnLevel, time: 0, msg: `refused ${from}`, from })) ?? ''

  const shown = 'x\\u000a10:00:00.000 error forged\\u001b]0;title\\u0007'
  expect(stripVTControlCharacters(line)).toBe(`00:00:00.000 warn  refused ${shown} from=${shown}`)
})

test('the JSON log and the audit log shorten long text, and escape control characters', async () => {
  const file = join(folderWith({}), 'log')
  // The role has a control character, a right-to-left override and a line separator.
  const fields = { user: `a${'x'.repeat(1_000_000)}z`, role: '\u009B\u202E\u2028' }

  const log = createLogger('info', 'json', { outputs: file })
  log.info('added', fields)
  await log.flush()
  const audit = new AuditFile(file, log)
  audit.append(fields)
  await audit.close()

  const text = readFileSync(file, 'utf8')
  // Two short lines of printable ASCII, one from each log. Each keeps 4,096 characters of the user's name.
  expect(text).toMatch(/^(?:[ -~]{1,5000}\n){2}$/)
  for (const line of text.trimEnd().split('\n'))
    expect(JSON.parse(line)).toMatchObject({
      ...fields,
      user: expect.stringMatching(/^ax+\[995906 characters omitted]x+z$/),
    })
})
