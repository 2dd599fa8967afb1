#!/usr/bin/env node
// Plain JavaScript that an old runtime can still parse, so that its user gets advice instead of a syntax error.
// It is CommonJS, because starting Node's loader for ES modules would slow down every command.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (major > 22 || (major === 22 && minor >= 3) || (major === 20 && minor >= 18)) {
  const isMember = ['start', 'etcd'].includes(process.argv[2]) || String(process.argv[1]).endsWith('/etcd')
  // These commands can load a user's module. It must share the library with them, and the bundle has its own copy.
  const canLoadModule = ['simulate', 'explore', 'play', 'exercise', 'chain'].includes(process.argv[2])
  // Help loads none, and the bundle starts several times faster.
  const isHelp = process.argv[process.argv.length - 1] === '--help'

  if (canLoadModule && !isHelp) void import('../dist/main.js')
  // oxlint-disable-next-line import/no-unassigned-import -- loading the command runs it
  else require(isMember ? '../dist/command/cached-main.cjs' : '../dist/command/main.cjs')
} else {
  process.stderr.write(
    `synod: this is Node.js ${process.versions.node}, but Synod needs 20.18 or a later 20.x, or 22.3 or newer. Install a newer Node.js.\n`,
  )
  // Not 1, which `synod check` uses for a history that is not linearizable.
  process.exitCode = 2
}
