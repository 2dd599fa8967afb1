import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { refusal, settings } from '../../test/fixtures/config/parsed-settings.ts'
import { applyConfigFile } from './config-file.ts'
import { resolveConfig } from './resolve-config.ts'

// Every mistake in a configuration file is reported, with its line. `refusal` returns the error with which
// `synod start` would refuse a file with the given text.

describe('an invalid configuration file', () => {
  test('reports all errors at once, each with its line', () => {
    const file = ['name: a', 'nmae: b', 'election-timeout: soon', 'listen-client-urls: ftp://h', 'enable-v2: true']

    const [first, ...faults] = refusal({ file: file.join('\n') }).split('\n')

    expect(first).toMatch(/has 4 errors:$/)
    expect(faults).toEqual([
      expect.stringMatching(/^ {2}line 2: nmae is unknown: did you mean name/),
      expect.stringMatching(/^ {2}line 3: election-timeout: "soon": Expected an integer/),
      expect.stringMatching(/^ {2}line 4: listen-client-urls: ftp:\/\/h: only http/),
      expect.stringMatching(/^ {2}line 5: enable-v2: "true": only the v3 API/),
    ])
  })

  test('reports conflicts between settings together with errors in single lines', () => {
    const file = [
      'heartbeat-interval: 500',
      'election-timeout: 1000',
      'initial-cluster: b=http://127.0.0.1:2380',
      'cert-file: server.crt',
      'peer-crl-file: revoked.pem',
      'auto-compaction-mode: revision',
      'auto-compaction-retention: 1h',
      'snapshot-cuont: 5',
    ]

    const [first, ...faults] = refusal({ file: file.join('\n') }).split('\n')

    expect(first).toMatch(/^--config-file .* has 6 errors:$/)
    expect(faults).toEqual([
      expect.stringMatching(/^ {2}line 8: snapshot-cuont is unknown: did you mean snapshot-count/),
      expect.stringMatching(
        /^ {2}--election-timeout 1000 must be .*--election-timeout in line 2, --heartbeat.* in line 1/,
      ),
      expect.stringMatching(/^ {2}--auto-compaction-retention 1h: .*a number of revisions is expected/),
      expect.stringMatching(/^ {2}--cert-file is given without --key-file/),
      expect.stringMatching(/^ {2}--peer-crl-file is given without/),
      expect.stringMatching(/^ {2}--initial-cluster does not contain --name default/),
    ])
  })

  test('omits errors that only follow from an invalid line', () => {
    // Without its name, the member is also missing from `initial-cluster`. That second error is not reported.
    const misspelt = 'nmae: b\ninitial-cluster: b=http://127.0.0.1:2380\n'
    expect(refusal({ file: misspelt })).toMatch(/, line 1: nmae is unknown: did you mean name\?$/)
  })

  test('names the lines of conflicting settings', () => {
    const file = 'name: a\nheartbeat-interval: 500\nelection-timeout: 1000\n'
    expect(() => resolveConfig(settings({ file }))).toThrow(
      /synod.yaml sets --election-timeout in line 3, --heartbeat-interval in line 2/,
    )
  })

  // Each case is the text of a file, and a part of its error.
  const refused: [string, string][] = [
    ['electoin-timeout: 2000\n', 'electoin-timeout is unknown: did you mean election-timeout?'],
    ['config-file: other.yaml\n', 'config-file is unknown'],
    ['constructor: { name: a }\n', 'constructor is unknown'],
    ['name: a\nname: b\n', 'line 2: Map keys must be unique'],
    ['cert-file: a\nclient-transport-security: {cert-file: b}\n', 'cert-file is already set in line 1'],
    ['max-learners: 1\nexperimental-max-learners: 2\n', 'is already set in line 1'],
    ['client-transport-security: {name: a}\n', 'client-transport-security.name is unknown'],
    ['name: “a”\n', 'the quotation mark “'],
    ['data-dir: /data\u00A0\n', 'the invisible character U+00A0'],
    ['data-dir: " /data"\n', 'a space at its beginning'],
    ['name:\u00A0a\ndata-dir: b\n', 'the invisible character U+00A0'],
    ['name: !!int 5\n', 'Unresolved tag'],
    ['election-timeout: soon\n', 'election-timeout: "soon": Expected an integer'],
    ['log-level: loud\n', 'log-level: "loud"'],
    ['strict-add: maybe\n', 'strict-add: "maybe": expected true or false'],
    ['name: {a: b}\n', 'name: expected a value'],
    ['- name\n', 'expected one setting per line'],
    ['name: [a\n', 'line'],
    ['client-transport-security:\n  cert: x\n', 'cert is unknown'],
    ['client-transport-security: x\n', 'client-transport-security: expected one setting per line'],
  ]
  for (const [file, message] of refused) {
    test(`${JSON.stringify(file)} is refused, and says why`, () => {
      expect(refusal({ file })).toContain(message)
    })
  }

  test('is rejected if it does not exist', () => {
    expect(() => applyConfigFile(new Command(), '/nowhere/synod.yaml')).toThrow('cannot be read')
  })
})
