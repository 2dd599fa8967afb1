import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// Goal: the manual's table of options lists exactly the options that the types declare, each under the right function.

const repository = join(import.meta.dirname, '../..')
const page = readFileSync(join(repository, 'docs/replicate/options.md'), 'utf8')

function sourceOf(file: string): string {
  return readFileSync(join(repository, 'packages/synod/src', file), 'utf8')
}

/** The first group of each match. */
function namesIn(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, name = '']) => name)
}

/** The fields that an interface declares itself, without the inherited ones. */
function fieldsOf(name: string, file: string): string[] {
  const declaration = new RegExp(`^export interface ${name}\\b[^]*?^}`, 'm').exec(sourceOf(file))
  if (declaration === null) throw new Error(`${file} does not declare the interface ${name}`)

  return namesIn(declaration[0], /^ {2}readonly (\w+)/gm)
}

/** Replaces `clients`, `http` and `archive` with their fields, which have rows of their own. */
function withNestedFields(options: readonly string[]): Set<string> {
  const nested: Record<string, string[]> = {
    clients: fieldsOf('ClientsOptions', 'replicate/clients/options.ts'),
    http: fieldsOf('HttpOptions', 'libsql/hrana/http-options.ts'),
    archive: [
      ...fieldsOf('ArchiveOptions', 'replicate/archive/options.ts'),
      ...fieldsOf('S3Options', 'replicate/archive/stores/s3/settings.ts'),
    ],
  }
  return new Set(options.flatMap((option) => nested[option]?.map((field) => `${option}.${field}`) ?? option))
}

/** The options in the first column of the table, below each bold heading that names the function. */
function documentedFor(functionName: string): Set<string> {
  const groups = page.split(/^\| \*\*/m).slice(1)
  const ownGroups = groups.filter((group) => {
    const heading = group.slice(0, group.indexOf('**'))
    return heading.includes(`\`${functionName}()\``)
  })

  const firstCells = namesIn(ownGroups.join('\n'), /^\| (`.*?) \|/gm)
  return new Set(namesIn(firstCells.join(), /`([\w.]+)`/g))
}

test('the table lists the options of replicate()', () => {
  const inherited = fieldsOf('AddressOptions', 'runtime/member-addresses.ts')
  const own = fieldsOf('ReplicateOptions', 'replicate/options.ts')

  expect(documentedFor('replicate')).toEqual(withNestedFields([...inherited, ...own]))
})

test('the table lists the options of createClient()', () => {
  const [sharedOptions = ''] = /^type SharedOptions[^]*?^>/m.exec(sourceOf('libsql/startup/config.ts')) ?? []
  const inherited = namesIn(sharedOptions, /'(\w+)'/g)
  const own = fieldsOf('Config', 'libsql/startup/config.ts')

  expect(documentedFor('createClient')).toEqual(withNestedFields([...inherited, ...own]))
})

test('the table lists the options of connect()', () => {
  const declared = fieldsOf('ConnectOptions', 'replicate/clients/connect.ts')

  expect(documentedFor('connect')).toEqual(new Set(declared))
})
