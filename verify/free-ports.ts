/** Re-exported for the tests of other packages, which may not import the server's files by path. */
export { despiteSpawns, freePorts } from '../packages/server/test/fixtures/ports.ts'
