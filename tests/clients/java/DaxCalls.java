// Calls AWS's DAX client for Java. programs.py says how it is spoken to.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.core.SdkField;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.protocol.MarshallingType;
import software.amazon.awssdk.core.traits.ListTrait;
import software.amazon.awssdk.core.traits.MapTrait;
import software.amazon.awssdk.core.util.SdkAutoConstructList;
import software.amazon.awssdk.core.util.SdkAutoConstructMap;
import software.amazon.awssdk.protocols.jsoncore.JsonNode;
import software.amazon.awssdk.protocols.jsoncore.JsonWriter;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.TransactionCanceledException;
import software.amazon.awssdk.utils.builder.Buildable;
import software.amazon.dax.ClusterDaxClient;
import software.amazon.dax.Configuration;

public final class DaxCalls {
    private static final String MODEL = "software.amazon.awssdk.services.dynamodb.model.";

    public static void main(String[] arguments) throws Exception {
        Configuration configuration = Configuration.builder()
            .url(arguments[0])
            .region(Region.of(System.getenv("AWS_REGION")))
            .credentialsProvider(EnvironmentVariableCredentialsProvider.create())
            .connectTimeoutMillis(30_000)
            .requestTimeoutMillis(30_000)
            .build();
        DynamoDbClient client = ClusterDaxClient.builder()
            .overrideConfiguration(configuration).build();
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var answers = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = lines.readLine()) != null; ) {
            List<JsonNode> call = JsonNode.parser().parse(line).asArray();
            JsonWriter json = JsonWriter.create();
            write(answer(client, call.get(0).asString(), call.get(1)), json);
            answers.println(new String(json.getBytes(), StandardCharsets.UTF_8));
        }
        System.exit(0);
    }

    private static Object answer(DynamoDbClient client, String operation, JsonNode body)
            throws Exception {
        Class<?> type = Class.forName(MODEL + operation + "Request");
        Object request = filled((SdkPojo) type.getMethod("builder").invoke(null), body);
        String method = Character.toLowerCase(operation.charAt(0)) + operation.substring(1);
        try {
            return DynamoDbClient.class.getMethod(method, type).invoke(client, request);
        } catch (InvocationTargetException failed) {
            return error(failed.getCause());
        }
    }

    private static Map<String, Object> error(Throwable thrown) {
        Throwable cause = thrown;
        while (!(cause instanceof AwsServiceException) && cause.getCause() != null) {
            cause = cause.getCause();
        }
        Map<String, Object> said = new LinkedHashMap<>();
        said.put("Error", cause.getClass().getSimpleName());
        said.put("Message", String.valueOf(cause.getMessage()));
        if (cause instanceof AwsServiceException refused && refused.awsErrorDetails() != null
                && refused.awsErrorDetails().errorCode() != null) {
            said.put("Error", refused.awsErrorDetails().errorCode());
        }
        if (cause instanceof TransactionCanceledException cancelled) {
            said.put("CancellationReasons", cancelled.cancellationReasons());
        }
        return said;
    }

    private static Object filled(SdkPojo builder, JsonNode members) {
        for (SdkField<?> field : builder.sdkFields()) {
            members.field(field.locationName()).ifPresent(it -> field.set(builder, read(field, it)));
        }
        return ((Buildable) builder).build();
    }

    private static Object read(SdkField<?> field, JsonNode node) {
        MarshallingType<?> type = field.marshallingType();
        if (type == MarshallingType.SDK_POJO) {
            return filled(field.constructor().get(), node);
        } else if (type == MarshallingType.LIST) {
            List<Object> list = new ArrayList<>();
            SdkField<?> member = field.getTrait(ListTrait.class).memberFieldInfo();
            node.asArray().forEach(each -> list.add(read(member, each)));
            return list;
        } else if (type == MarshallingType.MAP) {
            Map<String, Object> map = new LinkedHashMap<>();
            SdkField<?> member = field.getTrait(MapTrait.class).valueFieldInfo();
            node.asObject().forEach((name, each) -> map.put(name, read(member, each)));
            return map;
        } else if (type == MarshallingType.SDK_BYTES) {
            return SdkBytes.fromByteArray(Base64.getDecoder().decode(node.asString()));
        } else if (type == MarshallingType.INTEGER) {
            return Integer.valueOf(node.asNumber());
        }
        return type == MarshallingType.BOOLEAN ? node.asBoolean() : node.asString();
    }

    private static void write(Object value, JsonWriter json) {
        if (value instanceof SdkPojo pojo) {
            Map<String, Object> members = new LinkedHashMap<>();
            for (SdkField<?> field : pojo.sdkFields()) {
                Object member = field.getValueOrDefault(pojo);
                if (member != null && !(member instanceof SdkAutoConstructList)
                        && !(member instanceof SdkAutoConstructMap)) {
                    members.put(field.locationName(), member);
                }
            }
            write(members, json);
        } else if (value instanceof Map<?, ?> map) {
            json.writeStartObject();
            map.forEach((name, each) -> write(each, json.writeFieldName((String) name)));
            json.writeEndObject();
        } else if (value instanceof List<?> list) {
            json.writeStartArray();
            list.forEach(each -> write(each, json));
            json.writeEndArray();
        } else if (value instanceof SdkBytes bytes) {
            json.writeValue(Base64.getEncoder().encodeToString(bytes.asByteArray()));
        } else if (value instanceof Boolean flag) {
            json.writeValue(flag.booleanValue());
        } else if (value instanceof Number number) {
            json.writeNumber(number.toString());
        } else if (value == null) {
            json.writeNull();
        } else {
            json.writeValue((String) value);
        }
    }
}
