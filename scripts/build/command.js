import { join } from 'node:path'
import { build } from 'rolldown'
import { loadConfig } from 'rolldown/config'

// Bundles the `synod` command. Unlike Rolldown's own command, this prints only warnings and errors, and not every file.
// It is JavaScript, because an installation may run on a Node.js that cannot load TypeScript.

const options = await loadConfig(join(import.meta.dirname, 'rolldown.config.ts'))
await build(options)
