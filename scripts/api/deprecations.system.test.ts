import { join } from 'node:path'
import { API } from 'typescript/unstable/sync'
import { expect, test } from 'vitest'

// Goal: an editor strikes out a legacy name, but not the current name of the same declaration. Method: ask the compiler
// for its suggestions on a program that imports both kinds.

test('the compiler marks a legacy import as deprecated, but not other paths to the same declaration', () => {
  // Each import is renamed to say what it is. The values are the modules to import from.
  const imports = {
    'simpleMembership as documented': 'synod',
    'voting as oldName': 'synod',
    'crc32 as internal': 'synod/internal/core',
    'crc32 as legacyValue': 'synod',
    'type AppendEntries as LegacyType': 'synod/raft',
    'Compacted as DocumentedClass': '@synod/client',
    'Compacted as LegacyClass': '@synod/client/cluster',
  }

  // These two files exist only in memory.
  const program = join(import.meta.dirname, 'user.ts')
  const config = join(import.meta.dirname, 'user.tsconfig.json')
  const lines = Object.entries(imports).map(([name, from]) => `import { ${name} } from '${from}'`)
  const compilerOptions = { module: 'nodenext', customConditions: ['@synod/source'], types: [] }
  const files = { [program]: lines.join('\n'), [config]: JSON.stringify({ compilerOptions, files: [program] }) }

  const api = new API({ fs: { readFile: (path) => files[path] } })
  try {
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)
    expect(project?.program.getSemanticDiagnostics(program)).toEqual([])

    // A diagnostic covers the text `name as alias`, whose last word is the alias.
    const marked = project?.program
      .getSuggestionDiagnostics(program)
      .filter(({ text }) => text.includes('deprecated'))
      .map(({ pos, end }) => files[program]?.slice(pos, end).split(' ').at(-1))
    expect(marked).toEqual(['oldName', 'legacyValue', 'LegacyType', 'LegacyClass'])
  } finally {
    api.close()
  }
})
