import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;

/** Each request needs a temporary file. The lock cannot be created if it exists. */
public class Server {
  public static void main(String[] args) throws Exception {
    Files.createFile(Path.of("/hab/svc/web/var/lock")).toFile().deleteOnExit();
    HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
    server.createContext("/", exchange -> {
      Path file = Files.createTempFile("request", null);
      byte[] body = ("jvm " + file.getParent()).getBytes();
      Files.delete(file);
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
      exchange.close();
    });
    server.start();
  }
}
