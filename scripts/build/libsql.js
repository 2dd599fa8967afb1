import { join } from 'node:path'
import { build } from 'rolldown'
import { loadConfig } from 'rolldown/config'

// Bundles `synod/libsql`. It is JavaScript, because an installation may run on a Node.js that cannot load TypeScript.

const options = await loadConfig(join(import.meta.dirname, 'libsql.config.ts'))
await build(options)
