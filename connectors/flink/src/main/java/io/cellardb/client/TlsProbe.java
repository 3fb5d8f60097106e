package io.cellardb.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.security.cert.CertificateException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;

/** Finds out whether a server that dropped a plain request wants TLS. It sends no data. */
final class TlsProbe {
  private static final int TIMEOUT_MS = 2000;

  private TlsProbe() {}

  /** Returns whether the server presents a certificate, trusted or not. */
  static boolean speaksTls(URI server) {
    try (SSLSocket socket = (SSLSocket) SSLSocketFactory.getDefault().createSocket()) {
      socket.connect(new InetSocketAddress(server.getHost(), server.getPort()), TIMEOUT_MS);
      socket.setSoTimeout(TIMEOUT_MS);
      socket.startHandshake();
      return true;
    } catch (IOException e) {
      return isUntrusted(e);
    }
  }

  static boolean isUntrusted(Throwable error) {
    return error != null
        && (error instanceof CertificateException || isUntrusted(error.getCause()));
  }
}
