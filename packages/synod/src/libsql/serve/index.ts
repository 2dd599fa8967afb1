/**
 * What `synod replicate serve` needs. It is apart from admin/index.ts, so that the other commands do not load a member.
 *
 * @module
 */
export type { Config } from '../startup/config.ts'
export { createClient, type Client } from '../create-client.ts'
