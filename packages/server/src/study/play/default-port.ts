/**
 * The port of `synod play`. It is fixed because a browser stores the student's progress separately for each port, and
 * because a copied link includes the port.
 */
export const defaultPort = 7966
